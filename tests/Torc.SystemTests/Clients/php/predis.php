<?php
// The client matrix checks for Predis. See session.php for the protocol.
declare(strict_types=1);

require 'Predis/autoload.php';
require __DIR__ . '/session.php';

$client = null;

/** Returns the client from the most recent "connect" check. */
function client(): mixed
{
    global $client;
    return $client;
}

/** A cluster client leaves it to the application to ask every master. */
function masters(): array
{
    global $mode;
    return $mode === 'plain' ? [client()] : iterator_to_array(client(), false);
}

function size(): int
{
    return array_sum(array_map(fn (Predis\Client $node): int => $node->dbsize(), masters()));
}

function increments(array $counters): int
{
    return incremented($counters, client()->pipeline(function ($pipeline) use ($counters): void {
        foreach ($counters as $index => $key) {
            $pipeline->set($key, $index);
            $pipeline->incr($key);
        }
    }));
}

serve([
    'connect' => function () use ($mode, $ports, &$client): string {
        $nodes = array_map(fn (int $port): string => "tcp://127.0.0.1:$port", $ports);
        $client = $mode === 'plain' ? new Predis\Client($nodes[0]) : new Predis\Client($nodes, ['cluster' => 'redis']);
        $client->connect();
        return 'connected';
    },
    'write' => fn (): int => count(array_filter($keys, fn (string $key): bool => (string) client()->set($key, "value of $key") === 'OK')),
    'read' => fn (): int => countCorrect($keys, array_map(fn (string $key): ?string => client()->get($key), $keys)),
    'dbsize' => size(...),
    'scan' => function (): string {
        $found = [];
        foreach (masters() as $node) {
            array_push($found, ...iterator_to_array(new Predis\Collection\Iterator\Keyspace($node, null, 7), false));
        }
        return count($found) . ' ' . count(array_unique($found));
    },
    'keys' => fn (): int => array_sum(array_map(fn (Predis\Client $node): int => count($node->keys('matrix:*')), masters())),
    'mget' => fn (): int => countCorrect($crossSlotKeys, client()->mget($crossSlotKeys)),
    'mget-slot' => fn (): int => countCorrect($sameSlotKeys, client()->mget($sameSlotKeys)),
    'pipeline' => fn (): int => increments(counters("$name:pipeline")),
    'pipeline-slot' => fn (): int => increments(counters("$name:{pipeline}")),
    'expire' => function () use ($name): string {
        client()->set("$name:brief", 'x', 'PX', 100);
        return (string) client()->set("$name:mortal", 'x', 'EX', 100);
    },
    'ttl' => fn (): int => client()->ttl("$name:mortal"),
    'gone' => function () use ($name): string {
        usleep(200_000);
        return client()->get("$name:brief") ?? 'gone';
    },
    'error' => function () use ($name): int {
        client()->set("$name:word", 'x');
        return client()->incr("$name:word");
    },
    'flush' => function (): int {
        array_map(fn (Predis\Client $node): string => (string) $node->flushall(), masters());
        return size();
    },
]);
