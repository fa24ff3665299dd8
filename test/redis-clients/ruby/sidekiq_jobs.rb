# A Sidekiq application. As a program, it enqueues the jobs that each line of input names.
# job-queues.js describes the run log.

require 'sidekiq'
require 'sidekiq/api'

# These are the settings that docs/redis/connecting.md recommends. Sidekiq itself reads REDIS_URL.
Sidekiq.redis = { reconnect_attempts: 0, timeout: 30 } unless ENV.key?('DEFAULT_SETTINGS')
# This client takes no database from the URL of a Unix socket.
Sidekiq.redis = { db: ENV['REDIS_URL'][/\d+$/].to_i } if ENV.key?('DEFAULT_SETTINGS')
# By default, Sidekiq first looks for due jobs after 10 s, and then every 5 s.
Sidekiq.options[:poll_interval_average] = 0.2 unless ENV.key?('DEFAULT_SETTINGS')

class Work
  include Sidekiq::Worker
  sidekiq_retry_in { 1 }

  def perform(name)
    log = ENV.fetch('RUN_LOG')
    is_first = !File.read(log).split.include?(name)
    File.write(log, "#{name}\n", mode: 'a')
    sleep 0.2 while name.end_with?(':held') && !File.exist?("#{log}.released")
    sleep 1 if name.end_with?('-slow') && !File.exist?("#{log}.released")
    sleep 0.2 if name.end_with?('-brief')
    raise 'first attempt' if is_first && name.end_with?(':retried')
  end
end

if $PROGRAM_NAME == __FILE__
  $stdout.sync = true
  $stdin.each_line do |line|
    line.split.each do |name|
      name.end_with?(':delayed') ? Work.perform_in(1, name) : Work.perform_async(name)
    end
    print line
  end

  stats = Sidekiq::Stats.new
  left = [stats.enqueued, stats.scheduled_size, stats.retry_size, stats.dead_size]
  raise "jobs are left: #{left}" unless left.all?(&:zero?)
end
