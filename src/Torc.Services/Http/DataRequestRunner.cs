using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Services.Dashboard;
using Torc.Sql;

namespace Torc.Services.Http;

/// <summary>
/// Runs one request of the dashboard's key browser or console. Every step is an ordinary command on the user's session,
/// so the user's ACL rules apply. The page has no connection on which it could WATCH a key while the user types.
/// Instead it sends the values that it displayed as conditions, which are checked here between WATCH and MULTI.
/// </summary>
internal sealed class DataRequestRunner(HttpSession session, CommandTable commands, DataRequest request)
{
    private const int ReplyBytesMax = 4 << 20;
    private const int AnswerBytesMax = 16 << 20;

    /// <summary>
    /// Retries are needed because a write to another part of a busy key aborts the transaction even though the
    /// conditions hold.
    /// </summary>
    private const int AttemptsMax = 8;

    internal static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    internal static readonly RespReplyLimits ReplyLimits =
        new() { BulkBytesMax = ReplyBytesMax, ReplyBytesMax = ReplyBytesMax, ValuesMax = 100_000 };

    private static readonly Failure TooLarge = new("too-large",
        "The reply is too large for the dashboard, which accepts 4 MiB and 100,000 values. Ask for less, or use "
        + "torc cli. If the command writes, it has been executed.");

    private static readonly Failure TooLargeInTotal = new("too-large",
        "The replies exceed the dashboard's limit of 16 MiB in total, so the remaining commands were not executed. "
        + "Ask for less, or use torc cli.");

    private static readonly Failure Changed = new("changed",
        "Nothing was saved, because the value has changed since it was loaded. Reload it and try again.");

    /// <param name="Code">A machine-readable code on which the page branches.</param>
    private sealed record Failure(string Code, string Message);

    /// <summary>Returns JSON with <c>hasSecret</c>, <c>replies</c> and possibly <c>failure</c>.</summary>
    internal async Task<byte[]> Run()
    {
        CommandReview[] reviews = [.. request.Commands
            .Concat(request.Conditions?.Select(static condition => condition.Command) ?? [])
            .Select(command => CommandRules.Review(commands, command))];
        var answer = new ArrayBufferWriter<byte>();
        await using var json = new Utf8JsonWriter(answer);
        json.WriteStartObject();
        json.WriteBoolean("hasSecret", reviews.Any(static review => review.HasSecret));
        json.WriteStartArray("replies");
        Failure? failure = CheckReviews(reviews) ?? await Execute(json);
        json.WriteEndArray();
        if (failure is not null)
        {
            json.WriteStartObject("failure");
            json.WriteString("code", failure.Code);
            json.WriteString("message", failure.Message);
            json.WriteEndObject();
        }
        json.WriteEndObject();
        await json.FlushAsync();
        return answer.WrittenSpan.ToArray();
    }

    private Failure? CheckReviews(CommandReview[] reviews)
    {
        if (reviews.Select(static review => review.Refusal).OfType<string>().FirstOrDefault() is { } refusal)
            return new Failure("unsupported", refusal);
        return !request.IsConfirmed && reviews.Any(static review => review.IsDestructive)
            ? new Failure("unconfirmed", "This command can delete data or disrupt clients, and cannot be undone.")
            : null;
    }

    private async Task<Failure?> Execute(Utf8JsonWriter json)
    {
        try
        {
            string database = request.Database.ToString(CultureInfo.InvariantCulture);
            if (request.Database != 0 && await session.Call(["SELECT", database]) is { IsError: true } error)
                return Failed(error);
            return request.Conditions is { } conditions ? await RunIf(conditions, json) : await RunEach(json);
        }
        catch (SqlException) when (session.WasReplyTooLarge)
        {
            return TooLarge;
        }
    }

    private async Task<Failure?> RunEach(Utf8JsonWriter json)
    {
        foreach (byte[][] command in request.Commands)
        {
            if (json.BytesCommitted + json.BytesPending > AnswerBytesMax)
                return TooLargeInTotal;
            ReplyJson.Write(json, await session.Call(command));
        }
        return null;
    }

    private async Task<Failure?> RunIf(DataCondition[] conditions, Utf8JsonWriter json)
    {
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            if ((await Verify(conditions) ?? await Queue()) is { } failure)
                return failure;
            RespValue outcome = await session.Call(["EXEC"]);
            if (outcome.IsError)
                return Failed(outcome);
            if (outcome.IsNull)
                continue;
            foreach (RespValue reply in outcome.Items)
                ReplyJson.Write(json, reply);
            return null;
        }
        return new Failure("busy", "Nothing was saved, because other clients keep writing to this key. Try again.");
    }

    private async Task<Failure?> Verify(DataCondition[] conditions)
    {
        foreach (DataCondition condition in conditions)
        {
            if (await session.Call(["WATCH"u8.ToArray(), condition.Key]) is { IsError: true } error)
                return Failed(error);
            RespValue reply = await session.Call(condition.Command);
            if (reply.IsError)
                return Failed(reply);
            ReadOnlyMemory<byte>[] found = [.. ReplyJson.Leaves(reply)];
            if (found.Length != condition.Expected.Length
                || found.Where((leaf, index) => !leaf.Span.SequenceEqual(condition.Expected[index])).Any())
                return Changed;
        }
        return null;
    }

    /// <summary>
    /// Sends MULTI and the commands. It stops at the first error, because after a refused MULTI the commands would run
    /// unconditionally.
    /// </summary>
    private async Task<Failure?> Queue()
    {
        foreach (byte[][] command in request.Commands.Prepend(["MULTI"u8.ToArray()]))
        {
            if (await session.Call(command) is { IsError: true } error)
                return Failed(error);
        }
        return null;
    }

    private static Failure Failed(RespValue error) => new("error", error.Text);
}
