# Runs a worker of Sidekiq on weighted queues, which each of its threads shuffles for each BRPOP. It sends jobs one after the other, and
# stops when each has run once.
#
# Usage: ADDRESS=HOST:PORT JOBS=N sidekiq -r ./weighted_sidekiq.rb -c THREADS -q NAME,WEIGHT...
require "sidekiq"
require "timeout"

DONE = Queue.new

class Job
  include Sidekiq::Worker

  def perform(number) = DONE << number
end

Sidekiq.configure_server do |config|
  config.redis = {url: "redis://#{ENV.fetch("ADDRESS")}"}
  config.logger.level = Logger::WARN
  config.error_handlers << proc { |error| warn error.inspect; exit! 1 }
  config.on(:startup) do
    Thread.new do
      queues = config.options[:queues].uniq
      Integer(ENV.fetch("JOBS")).times do |number|
        Job.set(queue: queues[number % queues.size]).perform_async(number)
        done = Timeout.timeout(30) { DONE.pop }
        raise "job #{done} has run in place of job #{number}" if done != number
      end
      exit! 0
    rescue => error
      warn error.inspect
      exit! 1
    end
  end
end
