<?php
// The client matrix checks for phpredis. See session.php for the protocol.
declare(strict_types=1);

require __DIR__ . '/session.php';

$client = null;

/** Returns the client from the most recent "connect" check. */
function client(): mixed
{
    global $client;
    return $client;
}

/** Throws if the reply is an error. The library throws for some commands, but returns false for others. */
function checked(mixed $reply): mixed
{
    if ($reply === false && client()->getLastError() !== null) {
        $error = client()->getLastError();
        client()->clearLastError();
        throw new RuntimeException($error);
    }
    return $reply;
}

function readReplicas(bool $read): void
{
    client()->setOption(RedisCluster::OPT_SLAVE_FAILOVER, $read ? RedisCluster::FAILOVER_DISTRIBUTE : RedisCluster::FAILOVER_NONE);
}

/** Runs a command on each master and returns the replies, because a cluster client addresses one node per call. */
function onEachMaster(callable $command): array
{
    global $mode;
    return $mode === 'plain' ? [$command([])] : array_map(fn (array $master): mixed => $command([$master]), client()->_masters());
}

function size(): int
{
    return array_sum(onEachMaster(fn (array $node): int => client()->dbsize(...$node)));
}

function increments(array $counters): int
{
    $pipeline = client()->multi(Redis::PIPELINE);
    foreach ($counters as $index => $key) {
        $pipeline->set($key, (string) $index);
        $pipeline->incr($key);
    }
    return incremented($counters, $pipeline->exec());
}

function connect(): string
{
    global $client, $mode, $ports;
    if ($mode === 'plain') {
        $client = new Redis();
        $client->connect('127.0.0.1', $ports[0]);
    } else {
        $client = new RedisCluster(null, array_map(fn (int $port): string => "127.0.0.1:$port", $ports), 5, 5);
        readReplicas($mode === 'replicas');
    }
    return 'connected';
}

/** With FAILOVER_DISTRIBUTE, version 5.3.7 does not follow MOVED for a dead master's slot until it reconnects. */
function read(): int
{
    global $keys, $mode;
    try {
        return countCorrect($keys, array_map(fn (string $key): mixed => checked(client()->get($key)), $keys));
    } catch (RedisClusterException $problem) {
        if ($mode === 'replicas') {
            connect();
        }
        throw $problem;
    }
}

serve([
    'connect' => connect(...),
    'write' => fn (): int => count(array_filter($keys, fn (string $key): bool => checked(client()->set($key, "value of $key")))),
    'read' => read(...),
    'dbsize' => size(...),
    'scan' => function () use ($mode): string {
        // With replica reads, each page could go to a different node, but a cursor is valid only on its own node.
        if ($mode === 'replicas') {
            readReplicas(false);
        }
        $found = array_merge(...onEachMaster(function (array $node): array {
            [$found, $cursor] = [[], null];
            do {
                $page = client()->scan($cursor, ...[...$node, null, 7]);
                array_push($found, ...($page ?: []));
            } while ($cursor !== 0);
            return $found;
        }));
        if ($mode === 'replicas') {
            readReplicas(true);
        }
        return count($found) . ' ' . count(array_unique($found));
    },
    'keys' => fn (): int => count(client()->keys('matrix:*')),
    'mget' => fn (): int => countCorrect($crossSlotKeys, client()->mget($crossSlotKeys)),
    'mget-slot' => fn (): int => countCorrect($sameSlotKeys, client()->mget($sameSlotKeys)),
    // In cluster mode, the library supports transactions but not pipelines.
    'pipeline' => fn (): int|string => $mode === 'plain' ? increments(counters("$name:pipeline")) : 'not offered',
    'pipeline-slot' => fn (): int|string => $mode === 'plain' ? increments(counters("$name:{pipeline}")) : 'not offered',
    'expire' => function () use ($name): string {
        client()->set("$name:brief", 'x', ['px' => 100]);
        return client()->set("$name:mortal", 'x', ['ex' => 100]) ? 'OK' : 'refused';
    },
    'ttl' => fn (): int => client()->ttl("$name:mortal"),
    'gone' => function () use ($name): string {
        usleep(200_000);
        return client()->get("$name:brief") ?: 'gone';
    },
    'error' => function () use ($name): int {
        client()->set("$name:word", 'x');
        return checked(client()->incr("$name:word"));
    },
    'flush' => function (): int {
        onEachMaster(fn (array $node): bool => client()->flushall(...$node));
        return size();
    },
]);
