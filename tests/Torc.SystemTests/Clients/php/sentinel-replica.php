<?php
// Predis, which sends reads to a replica: php sentinel-replica.php PASSWORD SENTINEL_PORT
// For each input line, it prints the value of that key and the client port of the node that it uses.
require 'Predis/autoload.php';

[, $password, $port] = $argv;
$client = new Predis\Client(
    ["tcp://127.0.0.1:$port"],
    ['replication' => 'sentinel', 'service' => 'mymaster', 'parameters' => ['password' => $password]]
);
while (($key = fgets(STDIN)) !== false) {
    $value = $client->get(trim($key));
    $info = $client->getConnection()->getCurrent()->executeCommand(Predis\Command\RawCommand::create('INFO', 'server'));
    preg_match('/tcp_port:(\d+)/', $info, $match);
    echo "$value $match[1]\n";
}
