# The client matrix checks for Perl's Redis module. Reads one check name per line, and prints one answer per line.
use strict;
use warnings;
use Redis;
use Time::HiRes;

$| = 1;
my ($mode, $name, @ports) = @ARGV;
my @keys = map { 'matrix:{' . $_ % 100 . "}:$_" } 0 .. 299;
my $client;

sub count_correct {
    my ($keys, @values) = @_;
    return scalar grep { ($values[$_] // '') eq "value of $keys->[$_]" } 0 .. $#$keys;
}

sub increments {
    my @counters = map { "$_[0]:$_" } 0 .. 49;
    my $correct = 0;
    for my $index (0 .. $#counters) {
        $client->set($counters[$index], $index, sub { });
        $client->incr($counters[$index], sub { $correct++ if ($_[0] // 0) == $index + 1 });
    }
    $client->wait_all_responses;
    return $correct;
}

my %checks = (
    'connect' => sub { $client = Redis->new(server => "127.0.0.1:$ports[0]"); $client->ping && 'connected' },
    'write' => sub { scalar grep { $client->set($_, "value of $_") eq 'OK' } @keys },
    'read' => sub { count_correct(\@keys, map { scalar $client->get($_) } @keys) },
    'dbsize' => sub { $client->dbsize },
    'scan' => sub {
        my ($cursor, @found) = (0);
        do {
            ($cursor, my $page) = $client->scan($cursor, 'COUNT', 7);
            push @found, @$page;
        } while $cursor;
        my %distinct = map { $_ => 1 } @found;
        @found . ' ' . keys %distinct;
    },
    'keys' => sub { scalar(my @found = $client->keys('matrix:*')) },
    'mget' => sub { my @subset = @keys[0 .. 19]; count_correct(\@subset, $client->mget(@subset)) },
    'mget-slot' => sub { my @subset = @keys[0, 100, 200]; count_correct(\@subset, $client->mget(@subset)) },
    'pipeline' => sub { increments("$name:pipeline") },
    'pipeline-slot' => sub { increments("$name:{pipeline}") },
    'expire' => sub { $client->set("$name:brief", 'x', 'PX', 100); $client->set("$name:mortal", 'x', 'EX', 100) },
    'ttl' => sub { $client->ttl("$name:mortal") },
    'gone' => sub { Time::HiRes::sleep(0.2); $client->get("$name:brief") // 'gone' },
    'error' => sub { $client->set("$name:word", 'x'); $client->incr("$name:word") },
    'flush' => sub { $client->flushall; $client->dbsize },
);

while (my $line = <STDIN>) {
    chomp $line;
    my $answer = eval { $checks{$line} ? $checks{$line}->() : 'no such check' } // "error: $@";
    $answer =~ tr/\n/ /;
    print "$answer\n";
}
