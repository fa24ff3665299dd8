# A Sidekiq application. As a program, it is the producer. run.sh describes the output.

require 'sidekiq'

QUEUE, COUNT_FILE = ENV.fetch('QUEUE'), ENV.fetch('COUNT_FILE')
# No worker takes jobs from this queue.
HELD_QUEUE = "#{QUEUE}-held"
MOVE_ALL = "while redis.call('rpoplpush', KEYS[1], KEYS[2]) do end"

$stdout.sync = true
Sidekiq.logger.level = Logger::ERROR
Redis.silence_deprecations = true
# The last two are the settings that docs/redis/connecting.md recommends.
Sidekiq.redis = {
  url: ENV.fetch('REDIS_URL') { "rediss://#{ENV['REDIS_USER']}:#{ENV.fetch('REDIS_PASSWORD')}@#{ENV.fetch('SERVICE')}:6379" },
  ssl_params: { ca_file: ENV['CA_FILE'] },
  reconnect_attempts: 0,
  timeout: 30
}

def say(text) = $stdout.write("#{ENV.fetch('LOAD')} #{text}\n")

class Job
  include Sidekiq::Worker

  def perform(id) = say("ran #{id}")
end

def release_if_asked
  asked = File.exist?(COUNT_FILE) ? File.read(COUNT_FILE).strip : ''
  return if ['', @released].include?(asked)

  Sidekiq.redis { |redis| redis.eval(MOVE_ALL, keys: ["queue:#{HELD_QUEUE}", "queue:#{QUEUE}"]) }
  @released = asked
  say("released #{asked}")
rescue Redis::BaseError => e
  say("error #{e.inspect}")
end

id = (Time.now.to_f * 1000).to_i
while $PROGRAM_NAME == __FILE__
  release_if_asked
  { held: HELD_QUEUE, added: QUEUE }.each do |verb, queue|
    Job.set(queue: queue).perform_async(id += 1)
    say("#{verb} #{id}")
  rescue Redis::BaseError => e
    say("failed #{id} #{e.inspect}")
  end
  sleep 2 * ENV.fetch('PAUSE_MS').to_f / 1000
end
