# The client matrix checks for redis-rb. Reads one check name per line, and prints one answer per line.
require "redis"

$stdout.sync = true
MODE, NAME, *PORTS = ARGV
KEYS = (0...300).map { |index| "matrix:{#{index % 100}}:#{index}" }

class Checks
  def connect
    @client&.close
    @client =
      if MODE == "plain"
        Redis.new(port: PORTS[0].to_i)
      else
        Redis.new(cluster: PORTS.map { |port| "redis://127.0.0.1:#{port}" }, replica: MODE == "replicas")
      end
    @client.set("#{NAME}:connected", "x", ex: 1)
    @client.del("#{NAME}:connected")
    "connected"
  end

  def write = KEYS.count { |key| @client.set(key, "value of #{key}") == "OK" }

  def read = count_correct(KEYS, KEYS.map { |key| @client.get(key) })

  def dbsize = @client.dbsize

  def scan
    found = @client.scan_each(count: 7).to_a
    "#{found.size} #{found.uniq.size}"
  end

  def keys = @client.keys("matrix:*").size

  def mget = count_correct(KEYS[0, 20], @client.mget(KEYS[0, 20]))

  def mget_slot
    keys = [0, 100, 200].map { |index| KEYS[index] }
    count_correct(keys, @client.mget(keys))
  end

  def pipeline = increments((0...50).map { |index| "#{NAME}:pipeline:#{index}" })

  def pipeline_slot = increments((0...50).map { |index| "#{NAME}:{pipeline}:#{index}" })

  def expire
    @client.set("#{NAME}:brief", "x", px: 100)
    @client.set("#{NAME}:mortal", "x", ex: 100)
  end

  def ttl = @client.ttl("#{NAME}:mortal")

  def gone
    sleep 0.2
    @client.get("#{NAME}:brief") || "gone"
  end

  def error
    @client.set("#{NAME}:word", "x")
    @client.incr("#{NAME}:word")
  end

  def flush
    @client.flushall
    dbsize
  end

  private

  def count_correct(keys, values) = keys.zip(values).count { |key, value| value == "value of #{key}" }

  def increments(counters)
    replies = @client.pipelined do |pipeline|
      counters.each_with_index do |key, index|
        pipeline.set(key, index)
        pipeline.incr(key)
      end
    end
    counters.each_index.count { |index| replies[2 * index + 1] == index + 1 }
  end
end

checks = Checks.new
while (line = $stdin.gets)
  name = line.strip.tr("-", "_").to_sym
  answer =
    begin
      Checks.public_instance_methods(false).include?(name) ? checks.public_send(name) : "no such check"
    rescue StandardError => problem
      "error: #{problem.message}"
    end
  puts answer.to_s.tr("\n", " ")
end
