<?php
// Shared code for the PHP clients of the client matrix (../Matrix/matrix.json). A client reads one check name per line,
// and prints one answer per line.
declare(strict_types=1);

error_reporting(E_ALL & ~E_DEPRECATED & ~E_WARNING);

[, $mode, $name] = $argv;
$ports = array_map('intval', array_slice($argv, 3));
$keys = array_map(fn (int $index): string => 'matrix:{' . $index % 100 . "}:$index", range(0, 299));
$crossSlotKeys = array_slice($keys, 0, 20);
$sameSlotKeys = [$keys[0], $keys[100], $keys[200]];

/** How many of the keys have the value that was written. */
function countCorrect(array $keys, array $values): int
{
    return count(array_filter($keys, fn (int $index): bool => $values[$index] === "value of $keys[$index]", ARRAY_FILTER_USE_KEY));
}

function counters(string $prefix): array
{
    return array_map(fn (int $index): string => "$prefix:$index", range(0, 49));
}

/** Counts the correct INCR results in a list of alternating SET and INCR replies. */
function incremented(array $counters, array $replies): int
{
    return count(array_filter(array_keys($counters), fn (int $index): bool => $replies[2 * $index + 1] === $index + 1));
}

/** @param array<string, callable> $checks */
function serve(array $checks): void
{
    while (($line = fgets(STDIN)) !== false) {
        try {
            $answer = isset($checks[trim($line)]) ? $checks[trim($line)]() : 'no such check';
        } catch (Throwable $problem) {
            $answer = 'error: ' . $problem->getMessage();
        }
        echo str_replace("\n", ' ', (string) $answer), "\n";
    }
}
