using System.Collections;
using Torc.Cli.Migration;
using Torc.Commands;
using Torc.Core.Maps;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Cli.Checking;

/// <param name="Commands">The commands that were sent to both servers.</param>
/// <param name="Compared">Those whose replies were compared.</param>
/// <param name="Different">Those whose replies differed.</param>
internal sealed record ReplayCounts(long Commands, long Compared, long Different);

/// <summary>
/// Sends each recorded request to a Redis and a Torc server, one at a time, and compares the replies. A key may
/// legitimately differ between the servers after a random write, or a write at the moment of its expiry. It then counts
/// as diverged, as does every key that is written together with it, and replies about it are no longer compared.
/// </summary>
internal sealed class TrafficReplay(ICommandChannel redis, ICommandChannel torc, Findings findings)
{
    /// <summary>A key that expires this soon may be gone when the second server runs the request.</summary>
    private const int ExpiringMsMax = 2_000;

    private const int TtlQueriesMax = 1_000;

    /// <summary>Diverged keys are remembered by hash. A collision only costs a comparison.</summary>
    private const int DivergedBits = 1 << 27;

    private readonly BitArray _diverged = new(DivergedBits);
    private readonly ReplyComparison _comparison = new(DateTimeOffset.UtcNow.ToUnixTimeSeconds());

    internal ReplayCounts Counts { get; private set; } = new(0, 0, 0);

    internal void Run(RecordedRequest recorded)
    {
        // A missing command or database has been reported already.
        var request = new RecordedRequest(recorded.Commands.FindAll(IsReplayed), recorded.IsMulti);
        if (request.Commands.Count == 0)
            return;
        bool isUncertain = request.Keys.Any(key => _diverged[BitOf(key)]);
        RespValue[] expected = Send(redis, request, ref isUncertain), actual = Send(torc, request, ref isUncertain);
        bool diverges = isUncertain || recorded.WithCalls.Any(static command => command.Spec is null);
        foreach ((int index, RecordedCommand command) in request.Commands.Index())
        {
            if (command.Calls.Count > 0 && IsUnknownScript(expected[index]) && IsUnknownScript(actual[index]))
            {
                // The script was loaded before the recording began, but its commands were recorded.
                Run(new RecordedRequest(command.Calls, IsMulti: true));
                continue;
            }
            bool varies = diverges || ReplyComparison.Varies(command) || command.Calls.Any(ReplyComparison.Varies);
            bool differs = !varies && !_comparison.AreEqual(command, expected[index], actual[index]);
            if (differs)
                Report(command, expected[index], actual[index]);
            Counts = new(Counts.Commands + 1, Counts.Compared + (varies ? 0 : 1), Counts.Different + (differs ? 1 : 0));
            diverges |= ((varies || differs) && new RecordedRequest([command], IsMulti: false).Writes)
                || command.Calls.Prepend(command).Any(SetsFieldTtl);
        }
        if (diverges && recorded.Writes)
            Array.ForEach(request.Keys, key => _diverged[BitOf(key)] = true);
    }

    private static bool IsReplayed(RecordedCommand command) =>
        command.IsAboutData && command.Database < KeyspaceSettings.UserKeyspacesMax;

    /// <summary>PTTL does not show when a field expires.</summary>
    private static bool SetsFieldTtl(RecordedCommand command) =>
        command.Name is "hexpire" or "hpexpire" or "hexpireat" or "hpexpireat" or "hsetex" or "hgetex";

    private static bool IsUnknownScript(RespValue reply) => reply.IsError
        && (reply.Text.StartsWith("NOSCRIPT", StringComparison.Ordinal) || reply.Text == "ERR Function not found");

    private static int BitOf(KeyName key) => key.GetHashCode() & (DivergedBits - 1);

    /// <summary>Returns one reply per command. A blocking command is sent in MULTI, where it returns at once.</summary>
    private static RespValue[] Send(ICommandChannel server, RecordedRequest request, ref bool isUncertain)
    {
        using var batch = new CommandBatch();
        int database = -1;
        int[] ttls = [.. request.Keys.Where(static key => key.Database < KeyspaceSettings.UserKeyspacesMax)
            .Take(TtlQueriesMax).Select(key => Add(key.Database, ["PTTL", key.Key]))];
        bool isMulti = request.IsMulti || Capabilities.Blocks(request.Commands[0].Spec!);
        int start = isMulti ? Add(request.Commands[0].Database, ["MULTI"]) + 1 : 0;
        int[] places = [.. request.Commands.Select(command => Add(command.Database, [.. command.Arguments]))];
        RespValue[] replies = server.Call(isMulti ? batch.Add("EXEC") : batch);
        isUncertain |= ttls.Any(at => replies[at] is { IsError: false, Integer: >= 0 and < ExpiringMsMax });
        return [.. places.Select(at => !isMulti || replies[at].IsError ? replies[at]
            : replies[^1].Items.ElementAtOrDefault(at - start) ?? replies[^1])];

        int Add(int into, object[] command)
        {
            if (database != into)
                batch.Add("SELECT", database = into);
            return batch.Add(command).Count - 1;
        }
    }

    private void Report(RecordedCommand command, RespValue expected, RespValue actual)
    {
        (string inRedis, string inTorc) = (ReplyComparison.Describe(expected), ReplyComparison.Describe(actual));
        findings.Add(Rules.DifferentReply, command.Title, inRedis == inTorc
            ? $"Both servers return {inRedis}, but not the same."
            : $"Redis returns {inRedis}, and Torc {inTorc}.", command);
    }
}
