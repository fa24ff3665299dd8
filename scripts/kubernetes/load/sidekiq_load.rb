# A Sidekiq application. As a program, it is the producer. run.sh describes the output.

require 'sidekiq'

$stdout.sync = true
Sidekiq.logger.level = Logger::ERROR
Redis.silence_deprecations = true
# The last two are the settings that docs/redis/connecting.md recommends.
Sidekiq.redis = {
  url: "rediss://:#{ENV.fetch('REDIS_PASSWORD')}@jobs-redis:6379",
  ssl_params: { ca_file: '/etc/jobs/ca.pem' },
  reconnect_attempts: 0,
  timeout: 30
}

def say(text) = $stdout.write("#{ENV.fetch('LOAD')} #{text}\n")

class Job
  include Sidekiq::Worker
  sidekiq_options queue: ENV.fetch('QUEUE')

  def perform(id) = say("ran #{id}")
end

while $PROGRAM_NAME == __FILE__
  id = (Time.now.to_f * 1000).to_i
  begin
    Job.perform_async(id)
    say("added #{id}")
  rescue Redis::BaseError => e
    say("error #{e.inspect}")
  end
  sleep 1
end
