# Adds and completes jobs of Sidekiq with its default names and settings, until the input ends. For each line of input it prints
# "ok" and the number of done jobs, when there are 20 more. Any error, and any job that is not done exactly once, makes it fail.
#
# Usage: REDIS_URL=redis://[USER:PASSWORD@]ADDRESS sidekiq --require ./story.rb
#
# PAUSE in the environment gives the seconds between two new jobs; the default is 0.03.
Redis.silence_deprecations = true
$stdout.sync = true
RUNS = Queue.new # the numbers of the jobs that have run

class Count
  include Sidekiq::Worker

  def perform(n)
    RUNS << n
  end
end

def fail_with(text)
  warn text
  exit!(1)
end

# Sidekiq logs the errors after which it tries again.
Sidekiq.logger = Sidekiq::Logger.new($stderr, level: :warn)
Sidekiq.logger.formatter = ->(severity, _, _, text) { %w[DEBUG INFO].include?(severity) ? "" : fail_with(text) }

def tell_story
  added = 0
  producing = true
  producer = Thread.new do
    while producing
      if added - RUNS.size < 20
        Count.perform_async(added)
        added += 1
      end
      sleep Float(ENV.fetch("PAUSE", 0.03))
    end
  end
  await = ->(count) { sleep 0.02 while RUNS.size < count && producer.status != nil }
  $stdin.each_line do
    await.call(added + 20)
    producer.join(0) # raises its error
    puts "ok #{RUNS.size}"
  end
  producing = false
  producer.join
  await.call(added)
  fail_with("a job has run twice") if Array.new(RUNS.size) { RUNS.pop }.sort != (0...added).to_a
  puts "#{added} jobs"
  exit!(0)
rescue => e
  fail_with(e.full_message)
end

Sidekiq.configure_server { |config| config.on(:startup) { Thread.new { tell_story } } }
