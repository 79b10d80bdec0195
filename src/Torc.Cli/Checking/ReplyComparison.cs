using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Torc.Cli.Restore;
using Torc.Protocols.Resp;

namespace Torc.Cli.Checking;

/// <summary>Decides whether two replies to a recorded command differ, and describes them without values.</summary>
/// <param name="startSeconds">The Unix time at which the replay began.</param>
internal sealed partial class ReplyComparison(long startSeconds)
{
    private const int SecondsDigits = 10, ClockSkewSecondsMax = 3600, ReplaySecondsMax = 7 * 86_400;

    /// <summary>
    /// Whether a command's reply, or its effect, is random or depends on the time or on the server. A new stream ID is
    /// a time, which is recognized wherever it appears, so XADD does not count, and neither does XTRIM.
    /// </summary>
    internal static bool Varies(RecordedCommand command) => command.Name is not ("xadd" or "xtrim")
        && (command.Spec?.Tips.Contains("nondeterministic_output") == true
            || VaryingName().IsMatch(command.Name)
            || (command.Name.StartsWith("ts.", StringComparison.Ordinal) && command.HasWord("*", 2)));

    internal static string Describe(RespValue reply) => reply.Kind switch
    {
        RespKind.Null => "null",
        RespKind.Error => "an error",
        RespKind.Integer => "an integer",
        RespKind.Array => $"an array of {CountText.Of(reply.Items.Count, "element")}",
        _ => $"a string of {CountText.Of(reply.Bytes.Length, "byte")}",
    };

    internal bool AreEqual(RecordedCommand command, RespValue redis, RespValue torc)
    {
        if (command.Calls.Any(IsUnordered) || (IsUnordered(command) && command.Name != "hgetall"))
            return Sorted(Leaves(redis)).SequenceEqual(Sorted(Leaves(torc)));
        return command.Name == "hgetall" && !redis.IsError && !torc.IsError
            ? Sorted(Pairs(redis)).SequenceEqual(Sorted(Pairs(torc)))
            : Leaves(redis).SequenceEqual(Leaves(torc));

        static IEnumerable<string> Sorted(IEnumerable<string> texts) => texts.Order(StringComparer.Ordinal);

        IEnumerable<string> Pairs(RespValue reply) =>
            reply.Items.Chunk(2).Select(pair => string.Join(' ', pair.SelectMany(Leaves)));
    }

    private static bool IsUnordered(RecordedCommand command) =>
        command.Spec?.Tips.Contains("nondeterministic_output_order") == true
        || command.Name is "ft._list" or "ft.tagvals" or "ts.mget" or "ts.mrange" or "ts.mrevrange" or "ts.queryindex";

    [GeneratedRegex(@"^(dbsize|keys|h?p?expiretime|hp?ttl|v?\w*rand\w+|memory\|.*|.*\.(info|debug|profile|cursor).*)$")]
    private static partial Regex VaryingName();

    /// <summary>Seconds, milliseconds or microseconds, with a fraction or a stream ID's sequence.</summary>
    [GeneratedRegex(@"(?<![0-9])[0-9]{10}([0-9]{3}){0,2}(?![0-9])([-.][0-9]+)?")]
    private static partial Regex UnixTime();

    /// <summary>Flattens a reply. Errors are compared by their codes, because some are worded differently.</summary>
    private IEnumerable<string> Leaves(RespValue reply) => reply.Kind switch
    {
        RespKind.Array => reply.Items.SelectMany(Leaves).Prepend($"*{reply.Items.Count}"),
        RespKind.Error => [$"-{reply.Text.Split(' ')[0]}"],
        RespKind.Integer => [$":{WithoutTimes(reply.Integer.ToString(CultureInfo.InvariantCulture))}"],
        _ => [$"{reply.Kind} {WithoutTimes(Encoding.Latin1.GetString(reply.Bytes.Span))}"],
    };

    private string WithoutTimes(string text) => UnixTime().Replace(text, time =>
        long.Parse(time.ValueSpan[..SecondsDigits], CultureInfo.InvariantCulture) - startSeconds
            is >= -ClockSkewSecondsMax and <= ReplaySecondsMax ? "(time)" : time.Value);
}
