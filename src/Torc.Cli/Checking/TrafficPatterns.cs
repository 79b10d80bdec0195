using Torc.Cli.Migration;
using Torc.Core.Maps;
using Torc.Services.Migration;

namespace Torc.Cli.Checking;

/// <summary>Finds what only a series of requests shows: busy keys without a hash tag, and bulk pipelines.</summary>
internal sealed class TrafficPatterns(Findings findings)
{
    /// <summary>A key is busy if this many transactions use it within <see cref="BusySecondsMax"/>.</summary>
    private const int BusyTransactionsMin = 50, BusySecondsMax = 5;

    private const int CountedKeysMax = 50_000, KeysOfTransactionMax = 64, CountedKeyBytesMax = 1024;

    /// <summary>The calls of one command from which a pipeline may overlap them.</summary>
    private const int BulkCallsMin = 8;

    /// <summary>Commands that follow each other faster than any round trip were sent in a pipeline.</summary>
    private const double PipelineGapSecondsMax = 0.000_02;

    private readonly Dictionary<KeyName, (double Since, int Count)> _uses = [];
    private RecordedCommand? _previous;
    private int _calls;

    internal void Examine(RecordedRequest request)
    {
        if (!request.Writes)
        {
            _previous = null;
            return;
        }
        FindBulkPipeline(request);
        // A script often declares keys that it does not use, so only those of its commands count.
        KeyName[] keys = [.. request.WithCalls.Where(static command => command.Spec?.IsScript != true)
            .SelectMany(static command => command.Keys).Distinct().Take(KeysOfTransactionMax)];
        if (keys.Length > 1 && keys.DistinctBy(static key => Slots.Of(key.Key)).Skip(1).Any())
            CountUses(keys, request.Commands[0].Seconds);
    }

    /// <summary>The keys' common prefix up to its last separator, which is usually the name of a queue.</summary>
    private static byte[] PrefixOf(KeyName[] keys)
    {
        int length = keys.Min(key => key.Key.AsSpan().CommonPrefixLength(keys[0].Key));
        return keys[0].Key[..(keys[0].Key.AsSpan(0, length).LastIndexOfAny(":/."u8) + 1)];
    }

    private void CountUses(KeyName[] keys, double seconds)
    {
        if (_uses.Count > CountedKeysMax)
            _uses.Clear();
        KeyName? busy = null;
        foreach (KeyName key in keys.Where(static key => key.Key.Length <= CountedKeyBytesMax))
        {
            (double since, int count) = _uses.GetValueOrDefault(key);
            if (Math.Abs(seconds - since) > BusySecondsMax)
                (since, count) = (seconds, 0);
            _uses[key] = (since, ++count);
            busy ??= count >= BusyTransactionsMin ? key : null;
        }
        if (busy is { } found)
        {
            findings.Add(Rules.HashTag, KeyText.Of(PrefixOf(keys) is [_, ..] prefix ? prefix : found.Key),
                "Frequent transactions use the same key together with keys in other hash slots. With several shards, "
                + "or more nodes than replicas, each needs an additional round trip.", found);
        }
    }

    private void FindBulkPipeline(RecordedRequest request)
    {
        RecordedCommand? command =
            request is { IsMulti: false, Commands: [{ Calls: [], Keys: [_] } only] } ? only : null;
        bool continues = command is not null && _previous is not null && command.Client == _previous.Client
            && command.Name == _previous.Name && command.Keys[0] != _previous.Keys[0]
            && command.Seconds - _previous.Seconds <= PipelineGapSecondsMax;
        _calls = continues ? _calls + 1 : 1;
        _previous = command;
        if (_calls == BulkCallsMin)
        {
            findings.Add(Rules.Behavior, $"{command!.Title} pipeline", $"{BulkCallsMin} or more consecutive calls on "
                + "different keys can overlap, so other clients may see them in another order.", command);
        }
    }
}
