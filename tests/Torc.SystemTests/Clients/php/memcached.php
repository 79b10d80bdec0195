<?php
// PHP's memcached extension over the binary protocol. Usage: memcached.php PORT [USER PASSWORD]

function check(string $what, mixed $actual, mixed $expected): void
{
    if ($actual !== $expected) {
        fwrite(STDERR, "$what: expected " . json_encode($expected) . ', got ' . json_encode($actual) . "\n");
        exit(1);
    }
}

$client = new Memcached();
$client->setOptions([Memcached::OPT_BINARY_PROTOCOL => true, Memcached::OPT_TCP_NODELAY => true]);
$client->addServer('127.0.0.1', (int) $argv[1]);
ini_set('session.save_handler', 'memcached');
ini_set('session.save_path', "127.0.0.1:$argv[1]");
if ($argc > 2) {
    $client->setSaslAuthData($argv[2], $argv[3]);
    ini_set('memcached.sess_sasl_username', $argv[2]);
    ini_set('memcached.sess_sasl_password', $argv[3]);
}

check('sessions use the binary protocol', (bool) ini_get('memcached.sess_binary_protocol'), true);
for ($visit = 0; $visit < 3; $visit++) {
    check('session_start', session_start(), true);
    check('visits', $_SESSION['visits'] ?? 0, $visit);
    $_SESSION['visits'] = $visit + 1;
    session_write_close();
}
$key = 'memc.sess.key.' . session_id();
check('stored session', $client->get($key), 'visits|i:3;');
session_start();
session_destroy();
check('destroyed session', $client->get($key), false);

$items = ['php:a' => [1, 2], 'php:b' => 2.5];
check('setMulti', $client->setMulti($items), true);
check('getMulti', $client->getMulti(['php:a', 'php:none', 'php:b']), $items);
$cas = $client->get('php:a', null, Memcached::GET_EXTENDED)['cas'];
check('cas', [$client->cas($cas, 'php:a', 1), $client->cas($cas, 'php:a', 2)], [true, false]);
check('increment', [$client->increment('php:n', 2, 40), $client->increment('php:n', 2, 40)], [40, 42]);
check('touch', [$client->touch('php:n', 60), $client->touch('php:none', 60)], [true, false]);
echo "ok\n";
