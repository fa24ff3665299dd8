# Fills Sidekiq queues for each line of input, and writes Sidekiq's counts to COUNTS_FILE.
# As the application of a worker, it has a job that runs until that file is removed.

require 'sidekiq'
require 'sidekiq/api'

class Held
  include Sidekiq::Worker

  def perform
    sleep 0.2 while File.exist?(ENV.fetch('COUNTS_FILE'))
  end
end

def fill(name, count)
  count.times { Held.set(queue: name).perform_async }
  Held.set(queue: name).perform_in(3600)
  Sidekiq::ScheduledSet.new.first.then do |job|
    Sidekiq::RetrySet.new.schedule(Time.now + 3600, job.item)
    Sidekiq::DeadSet.new.kill(job.value, notify_failure: false)
  end
end

if $PROGRAM_NAME == __FILE__
  $stdout.sync = true
  $stdin.each_line do |line|
    names = %w[held failed mail:wait {tagged}]
    names.each_with_index { |name, at| fill(name, 3 + at) }
    # The worker reports its job with its next heartbeat, also after a flush.
    sleep 0.2 while Sidekiq::WorkSet.new.count.zero?
    running = Sidekiq::WorkSet.new.map { |_process, _thread, work| work['queue'] }
    counts = names.to_h do |name|
      ["queue:#{name}", { waitingCount: Sidekiq::Queue.new(name).size, runningCount: running.count(name) }]
    end
    stats = Sidekiq::Stats.new
    counts[:schedule] = { delayedCount: stats.scheduled_size }
    counts[:retry] = { delayedCount: stats.retry_size }
    counts[:dead] = { failedCount: stats.dead_size }
    File.write(ENV.fetch('COUNTS_FILE'), JSON.generate(counts))
    print line
  end
end
