<?php
// Checks Laravel's Redis features: laravel.php phpredis|predis CHECK PORT...
// Each check gets a unique key prefix and two connections, to the first and the last node, and alternates between them.
declare(strict_types=1);

use Illuminate\Broadcasting\BroadcastServiceProvider;
use Illuminate\Bus\BusServiceProvider;
use Illuminate\Cache\CacheServiceProvider;
use Illuminate\Cache\RateLimiter;
use Illuminate\Config\Repository;
use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Filesystem\FilesystemServiceProvider;
use Illuminate\Foundation\Application;
use Illuminate\Queue\QueueServiceProvider;
use Illuminate\Queue\WorkerOptions;
use Illuminate\Redis\RedisServiceProvider;
use Illuminate\Session\SessionServiceProvider;
use Illuminate\Support\Facades\Broadcast;
use Illuminate\Support\Facades\Cache;
use Illuminate\Support\Facades\Facade;
use Illuminate\Support\Facades\Queue;
use Illuminate\Support\Facades\Redis;

error_reporting(E_ALL & ~E_DEPRECATED);
require_once 'Illuminate/autoload.php';

/** A job that fails its first $failures attempts, and then counts its runs in Redis. */
final class CountedJob implements ShouldQueue
{
    use Illuminate\Bus\Queueable;
    use Illuminate\Queue\InteractsWithQueue;

    public int $tries = 3;

    public function __construct(private string $counter, private int $failures = 0)
    {
    }

    public function handle(): void
    {
        if ($this->attempts() <= $this->failures) {
            throw new RuntimeException('not yet');
        }
        Redis::connection('node0')->hincrby("$this->counter:done", (string) $this->job->uuid(), 1);
    }
}

final class ReportedErrors implements Illuminate\Contracts\Debug\ExceptionHandler
{
    public function report(Throwable $e): void
    {
        if ($e->getMessage() !== 'not yet') {
            fwrite(STDERR, "$e\n");
        }
    }

    public function shouldReport(Throwable $e): bool
    {
        return true;
    }

    public function render($request, Throwable $e): void
    {
        throw $e;
    }

    public function renderForConsole($output, Throwable $e): void
    {
        throw $e;
    }
}

/** An application with a connection, a cache and a queue at each node. */
function application(string $client, array $ports): Application
{
    $app = new Application(sys_get_temp_dir());
    Facade::setFacadeApplication($app);
    $nodes = array_map(fn (int $index): string => "node$index", array_keys($ports));
    $each = fn (callable $make): array => array_combine($nodes, array_map($make, $nodes, $ports));
    $app->instance('config', new Repository([
        'app' => ['key' => str_repeat('k', 32), 'cipher' => 'AES-256-CBC'],
        'database' => ['redis' => ['client' => $client, 'options' => ['prefix' => 'laravel:']]
            + $each(fn (string $node, int $port): array => ['host' => '127.0.0.1', 'port' => $port, 'database' => 1, 'read_write_timeout' => 60])],
        'cache' => ['default' => 'node0', 'prefix' => 'cache', 'stores' => $each(fn (string $node): array => ['driver' => 'redis', 'connection' => $node])],
        'queue' => ['default' => 'node0', 'failed' => ['driver' => 'null'],
            'connections' => $each(fn (string $node): array => ['driver' => 'redis', 'connection' => $node, 'queue' => 'default', 'retry_after' => 2, 'block_for' => null])],
        'session' => ['driver' => 'redis', 'store' => 'node0', 'connection' => 'node0', 'lifetime' => 5, 'cookie' => 'session', 'encrypt' => false],
        'broadcasting' => ['default' => 'redis', 'connections' => ['redis' => ['driver' => 'redis', 'connection' => 'node0']]],
    ]));
    $app->singleton(Illuminate\Contracts\Debug\ExceptionHandler::class, ReportedErrors::class);
    foreach ([FilesystemServiceProvider::class, RedisServiceProvider::class, CacheServiceProvider::class, SessionServiceProvider::class, BusServiceProvider::class,
        QueueServiceProvider::class, BroadcastServiceProvider::class, Illuminate\Encryption\EncryptionServiceProvider::class] as $provider) {
        $app->register($provider);
    }
    $app->boot();
    return $app;
}

function assertSame(mixed $actual, mixed $expected, string $what): void
{
    if ($actual !== $expected) {
        throw new RuntimeException("$what: " . var_export($actual, true) . ' instead of ' . var_export($expected, true));
    }
}

/** Reads one RESP reply. */
function reply($stream): mixed
{
    $line = rtrim(fgets($stream) ?: throw new RuntimeException('no reply'));
    return match ($line[0]) {
        '*' => array_map(fn (): mixed => reply($stream), range(1, (int) substr($line, 1))),
        '$' => substr(stream_get_contents($stream, (int) substr($line, 1) + 2), 0, -2),
        ':' => (int) substr($line, 1),
    };
}

/** Runs a worker until the queue is empty or the time is up, and returns the number of jobs left. */
function work(Application $app, string $connection, string $queue, float $seconds = 0): int
{
    $until = microtime(true) + $seconds;
    $options = new WorkerOptions(sleep: 0, backoff: 0, maxTries: 3);
    do {
        $app->make('queue.worker')->runNextJob($connection, $queue, $options);
    } while (($left = Queue::connection($connection)->size($queue)) > 0 && microtime(true) < $until);
    return $left;
}

$checks = [
    'cache' => function (string $prefix, string $first, string $last): void {
        [$first, $last] = [Cache::store($first), Cache::store($last)];
        assertSame($first->put("$prefix:user", ['name' => 'ada'], 60), true, 'put');
        assertSame($last->get("$prefix:user"), ['name' => 'ada'], 'get');
        assertSame($last->add("$prefix:user", 'bob', 60), false, 'add of an existing key');
        assertSame($last->add("$prefix:new", 'bob', 60), true, 'add');
        $many = array_combine(array_map(fn (int $index): string => "$prefix:$index", range(0, 99)), range(0, 99));
        assertSame($first->putMany($many, 60), true, 'putMany');
        assertSame(array_map('intval', $last->many(array_keys($many))), $many, 'many');
        $first->forever("$prefix:count", 1);
        assertSame((int) $last->increment("$prefix:count", 5), 6, 'increment');
        assertSame((int) $first->decrement("$prefix:count", 2), 4, 'decrement');
        assertSame($last->remember("$prefix:made", 60, fn (): string => 'once'), 'once', 'remember');
        assertSame($first->remember("$prefix:made", 60, fn (): string => 'twice'), 'once', 'remember again');
        assertSame($first->pull("$prefix:made"), 'once', 'pull');
        assertSame($last->has("$prefix:made"), false, 'has after pull');
        $first->tags(["$prefix:people", "$prefix:artists"])->put('john', 'lennon', 60);
        $last->tags(["$prefix:people"])->put('anne', 'frank', 60);
        assertSame($last->tags(["$prefix:people", "$prefix:artists"])->get('john'), 'lennon', 'get by tags');
        $last->tags(["$prefix:artists"])->flush();
        assertSame($first->tags(["$prefix:people", "$prefix:artists"])->get('john'), null, 'get after a flush of its tag');
        assertSame($first->tags(["$prefix:people"])->get('anne'), 'frank', 'get after a flush of another tag');
    },
    'locks' => function (string $prefix, string $first, string $last): void {
        $lock = Cache::store($first)->lock("$prefix:lock", 20);
        assertSame($lock->get(), true, 'lock');
        assertSame(Cache::store($last)->lock("$prefix:lock", 20)->get(), false, 'lock held by another owner');
        assertSame(Cache::store($last)->lock("$prefix:lock", 20)->release(), false, 'release by another');
        assertSame(Cache::store($last)->restoreLock("$prefix:lock", $lock->owner())->release(), true, 'release by its owner elsewhere');
        assertSame(Cache::store($last)->lock("$prefix:lock", 20)->block(2, fn (): string => 'mine'), 'mine', 'block');
        $limiter = new RateLimiter(Cache::store($first));
        $other = new RateLimiter(Cache::store($last));
        foreach (range(1, 5) as $hit) {
            assertSame((int) ($hit % 2 ? $limiter : $other)->hit("$prefix:calls", 60), $hit, 'hit');
        }
        assertSame($other->tooManyAttempts("$prefix:calls", 5), true, 'tooManyAttempts');
        assertSame($limiter->remaining("$prefix:calls", 8), 3, 'remaining');
        assertSame($other->availableIn("$prefix:calls") > 50, true, 'availableIn');
        $limiter->clear("$prefix:calls");
        assertSame((int) $other->attempts("$prefix:calls"), 0, 'attempts after clear');
        $passed = 0;
        foreach (range(1, 6) as $try) {
            Redis::connection($try % 2 ? $first : $last)->throttle("$prefix:throttle")->block(0)->allow(4)->every(60)->then(function () use (&$passed): void { $passed++; }, fn () => null);
        }
        assertSame($passed, 4, 'throttle');
        $inner = 'not run';
        Redis::connection($first)->funnel("$prefix:funnel")->limit(1)->block(0)->then(function () use ($prefix, $last, &$inner): void {
            Redis::connection($last)->funnel("$prefix:funnel")->limit(1)->block(0)->then(function () use (&$inner): void { $inner = 'admitted'; }, function () use (&$inner): void { $inner = 'rejected'; });
        });
        assertSame($inner, 'rejected', 'funnel');
    },
    'sessions' => function (string $prefix, string $first, string $last, Application $app): void {
        $session = $app->make('session')->driver();
        $session->start();
        $session->put('visits', 3);
        $session->flash('status', 'saved');
        $session->save();
        $app->make('config')->set('session.connection', $last);
        $again = (new Illuminate\Session\SessionManager($app))->driver();
        $again->setId($session->getId());
        $again->start();
        assertSame([$again->get('visits'), $again->get('status')], [3, 'saved'], 'a session at another node');
        $again->invalidate();
        $again->save();
        $session->start();
        assertSame($session->getHandler()->read($session->getId()), '', 'a session that has ended');
    },
    'queue' => function (string $prefix, string $first, string $last, Application $app): void {
        foreach (range(1, 20) as $number) {
            Queue::connection($number % 2 ? $first : $last)->push(new CountedJob($prefix), '', $prefix);
        }
        Queue::connection($first)->push(new CountedJob($prefix, failures: 2), '', $prefix);
        Queue::connection($first)->later(1, new CountedJob($prefix), '', $prefix);
        Queue::connection($last)->bulk([new CountedJob($prefix), new CountedJob($prefix)], '', $prefix);
        assertSame(Queue::connection($last)->size($prefix), 24, 'size');
        $job = Queue::connection($last)->pop($prefix);
        assertSame($job->attempts(), 1, 'attempts');
        $job->release(0);
        assertSame(work($app, $last, $prefix, 20), 0, 'jobs left');
        $done = Redis::connection($first)->hgetall("$prefix:done");
        assertSame([count($done), array_sum($done)], [24, 24], 'distinct jobs and total runs');
        Queue::connection($first)->push(new CountedJob($prefix), '', $prefix);
        assertSame(Queue::connection($last)->pop($prefix)->getJobId() !== null, true, 'a worker that dies with its job');
        assertSame(Queue::connection($first)->pop($prefix), null, 'no job before retry_after');
        sleep(3);
        $job = Queue::connection($first)->pop($prefix);
        assertSame($job->attempts(), 2, 'the job after retry_after');
        $job->delete();
        Queue::connection($first)->push(new CountedJob($prefix), '', $prefix);
        assertSame(Queue::connection($last)->clear($prefix), 1, 'clear');
        assertSame(Queue::connection($first)->size($prefix), 0, 'size after clear');
    },
    'redis' => function (string $prefix, string $first, string $last): void {
        [$first, $last] = [Redis::connection($first), Redis::connection($last)];
        $replies = $first->pipeline(function ($pipe) use ($prefix): void {
            foreach (range(0, 99) as $index) {
                $pipe->set("$prefix:$index", $index);
            }
            $pipe->get("$prefix:7");
        });
        assertSame([count($replies), end($replies)], [101, '7'], 'pipeline');
        $replies = $last->transaction(function ($transaction) use ($prefix): void {
            $transaction->incrby("$prefix:7", 3);
            $transaction->rpush("$prefix:list", 'a', 'b');
            $transaction->get("$prefix:8");
        });
        assertSame($replies, [10, 2, '8'], 'transaction');
        assertSame($first->command('lrange', ["$prefix:list", 0, -1]), ['a', 'b'], 'command');
        assertSame($first->eval("return redis.call('incr', KEYS[1]) + ARGV[1]", 1, "$prefix:7", 5), 16, 'eval');
        $first->zadd("$prefix:scores", ['ada' => 3, 'bob' => 1]);
        assertSame($last->zrange("$prefix:scores", 0, -1), ['bob', 'ada'], 'zrange');
        $first->hmset("$prefix:hash", ['name' => 'ada', 'year' => '1815']);
        assertSame($last->hmget("$prefix:hash", ['name', 'year']), ['ada', '1815'], 'hmget');
        assertSame($last->set("$prefix:once", 'v', 'EX', 60, 'NX') ? 1 : 0, 1, 'set with options');
        assertSame($first->set("$prefix:once", 'w', 'EX', 60, 'NX') ? 1 : 0, 0, 'SET NX of an existing key');
        assertSame($last->blpop(["$prefix:list"], 1)[1], 'a', 'blpop');
        $last->flushdb();
        assertSame($first->get("$prefix:8") ?: null, null, 'get after flushdb');
    },
    'broadcast' => function (string $prefix, string $first, string $last, Application $app, array $ports): void {
        $listener = stream_socket_client('tcp://127.0.0.1:' . end($ports), timeout: 10);
        fwrite($listener, "SUBSCRIBE laravel:$prefix\r\n");
        assertSame(reply($listener), ['subscribe', "laravel:$prefix", 1], 'subscribe');
        Broadcast::connection()->broadcast([$prefix], 'OrderShipped', ['order' => 7]);
        $message = json_decode(reply($listener)[2], true);
        assertSame([$message['event'], $message['data']], ['OrderShipped', ['order' => 7]], 'the published event');
    },
    // Prints the port of a node that it is not connected to, which the test kills. That node's keys must stay
    // available.
    'killed' => function (string $prefix, string $first, string $last, Application $app, array $ports): void {
        $enqueued = [];
        $counted = $uncertain = 0;
        foreach (range(0, 89) as $number) {
            if ($number === 30) {
                echo $ports[1], "\n";
            }
            try {
                $enqueued[] = Queue::connection($number % 2 ? $first : $last)->push(new CountedJob("$prefix:" . $number % 4), '', "$prefix:" . $number % 4);
                Cache::store($first)->increment("$prefix:" . $number % 4);
                $counted++;
            } catch (Exception $error) {
                fwrite(STDERR, "job $number: {$error->getMessage()}\n");
                $uncertain++;
            }
            usleep(10_000);
        }
        $done = $count = 0;
        foreach (range(0, 3) as $queue) {
            assertSame(work($app, $last, "$prefix:$queue", 20), 0, 'jobs left');
            $done += Redis::connection($first)->hlen("$prefix:$queue:done");
            $count += (int) Cache::store($last)->get("$prefix:$queue");
        }
        assertSame($done >= count($enqueued) && $done <= 90, true, "$done jobs done of " . count($enqueued));
        assertSame($count >= $counted && $count <= $counted + $uncertain, true, "$count increments of $counted, and $uncertain uncertain ones");
    },
];

[, $client, $check] = $argv;
$ports = array_map('intval', array_slice($argv, 3));
$prefix = "$check-" . bin2hex(random_bytes(6));
$checks[$check]($prefix, 'node0', 'node' . count($ports) - 1, application($client, $ports), $ports);
echo "ok\n";
