# Runs a worker of Sidekiq with its default settings, and sends it jobs. Each job prints "ok" with the time at which it was sent.
#
# Usage: ADDRESSES="HOST:PORT..." sidekiq -r ./failover_sidekiq.rb
# One address is that of a server; several are those of Sentinels. Until the input ends, each job waits for a line of it.
require "sidekiq"

$stdout.sync = true
addresses = ENV.fetch("ADDRESSES").split
redis = {url: "redis://#{addresses.first}", password: ENV["PASSWORD"]}
if addresses.size > 1
  sentinels = addresses.map { |a| {host: a.split(":").first, port: a.split(":").last.to_i} }
  redis.merge!(url: "redis://mymaster", sentinels: sentinels, role: :master)
end

class Job
  include Sidekiq::Worker

  def perform(sent) = $stdout.write("ok #{sent}\n")
end

Sidekiq.configure_server do |config|
  config.redis = redis
  config.on(:startup) do
    Thread.new do
      loop do
        $stdin.gets
        begin
          Job.set(queue: ENV.fetch("QUEUE")).perform_async((Time.now.to_f * 1000).to_i)
        rescue Redis::BaseError => e
          $stdout.write("error #{e.inspect}\n")
        end
        sleep 0.1
      end
    end
  end
end
