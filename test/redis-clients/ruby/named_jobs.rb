# Enqueues the jobs that each line of input names with Sidekiq. A job's name is also its id.

require_relative 'sidekiq_jobs'

$stdout.sync = true
$stdin.each_line do |line|
  line.split.each do |name|
    job = { 'class' => Work, 'args' => [name], 'jid' => name }
    job['at'] = Time.now.to_f + 2 if name.include?('-delayed')
    job['at'] = Time.now.to_f + 3600 if name.end_with?('-parked')
    Sidekiq::Client.push(job)
  end
  print line
end
