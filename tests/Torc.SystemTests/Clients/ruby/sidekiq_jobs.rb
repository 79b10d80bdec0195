# Checks Sidekiq with producers on the worker's node and on another node: sidekiq_jobs.rb PORT...
# The worker loads this file too, and finds its port and queue in the environment.
require "securerandom"
require "sidekiq"
require "sidekiq/api"

TIMEOUT_S = 60
QUEUE = (ENV["TORC_SIDEKIQ_QUEUE"] ||= "queue-#{SecureRandom.uuid}")

def url(port) = "redis://127.0.0.1:#{port}/4"

Sidekiq.configure_server do |config|
  config.redis = { url: url(ENV.fetch("TORC_SIDEKIQ_PORT")) }
  config.options[:poll_interval_average] = 1 # seconds between polls for scheduled jobs
end

class CountJob
  include Sidekiq::Worker
  sidekiq_options queue: QUEUE, retry: 3
  sidekiq_retry_in { 1 }

  def perform(name, fails_once)
    if fails_once && Sidekiq.redis { |redis| redis.incr("#{name}:tries") } == 1
      raise "the first try fails"
    end
    Sidekiq.redis { |redis| redis.incr(name) }
  end
end

def count(name) = Sidekiq.redis { |redis| redis.get(name).to_i }

def wait_for(what)
  deadline = Process.clock_gettime(Process::CLOCK_MONOTONIC) + TIMEOUT_S
  until yield
    raise "#{what}: not within #{TIMEOUT_S} s" if Process.clock_gettime(Process::CLOCK_MONOTONIC) > deadline
    sleep 0.05
  end
end

def run_jobs(port)
  Sidekiq.redis = { url: url(port) }
  name = "sidekiq-#{SecureRandom.uuid}"
  50.times { CountJob.perform_async(name, false) }
  CountJob.perform_bulk([[name, false]] * 50)
  wait_for("100 jobs") { count(name) == 100 }
  CountJob.perform_in(1, name, false)
  raise "the scheduled job is missing" unless Sidekiq::ScheduledSet.new.any? { |job| job.args[0] == name }
  CountJob.perform_async(name, true)
  wait_for("the scheduled job and the retried job") { count(name) == 102 }
  wait_for("an empty queue") { Sidekiq::Queue.new(QUEUE).size.zero? }
end

if $PROGRAM_NAME == __FILE__
  ports = ARGV
  worker = spawn({ "TORC_SIDEKIQ_PORT" => ports.first }, "sidekiq", "-r", File.expand_path(__FILE__), "-q", QUEUE, "-c", "4", out: File::NULL, err: File::NULL)
  begin
    run_jobs(ports.first)
    puts "half-way"
    $stdout.flush
    run_jobs(ports.last)
  ensure
    Process.kill("TERM", worker)
    Process.wait(worker)
  end
  puts "ok"
end
