# redis-rb configured for a replica: ruby sentinel_replica.rb PASSWORD SENTINEL_PORT
# For each input line, it prints the value of that key and the client port of the node that it uses.
require "redis"

password, port = ARGV
sentinels = [{ host: "127.0.0.1", port: port.to_i }]
client = Redis.new(url: "redis://mymaster", role: :slave, sentinels: sentinels, password: password)
$stdout.sync = true
$stdin.each_line { |key| puts "#{client.get(key.chomp)} #{client.info('server')['tcp_port']}" }
