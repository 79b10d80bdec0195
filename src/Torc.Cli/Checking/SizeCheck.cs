using Torc.Cli.Migration;
using Torc.Cli.Terminal;
using Torc.Commands;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Paging;
using Torc.Platform.Settings;
using Torc.Platform.Text;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Cli.Checking;

/// <summary>
/// Holds recorded requests against the limits that the <see cref="TrialNode"/> cannot show, because they depend on a
/// whole transaction or on the size of the source's values.
/// </summary>
internal sealed class SizeCheck(DataSummary data, Findings findings)
{
    internal static readonly int RecordBytesMax = new StorageOptions().RecordBytesMax;

    internal static readonly int ScriptTimeMsMax = SettingSources
        .Read(new Dictionary<string, string>(), new Dictionary<string, string>(), configFile: null)
        .Get(SettingTable.ScriptTimeMaxMs);

    /// <summary>A smaller value is copied so quickly that renaming it is not worth a warning.</summary>
    private const int SlowRenameBytesMin = 4 << 20;

    private static readonly long PagedReplyBytesMax = new PagingOptions().CommandBytesMin;

    internal static void ReportSlowScript(Findings findings, string example) =>
        findings.Add(Rules.NearLimit, "script time", "A script ran for longer than script-time-max-ms "
            + $"({Screen.FormatCount(ScriptTimeMsMax)} by default), after which Torc aborts it.", example);

    internal void Examine(RecordedRequest request)
    {
        RecordedCommand first = request.Commands[0];
        if ((request.IsMulti || first.Spec?.IsScript == true || first.Name == "watch")
            && request.Keys.Length > Capabilities.TransactionKeysMax - (first.Name == "watch" ? 1 : 0))
        {
            findings.Add(Rules.OverLimit, "keys of a transaction", "A transaction or script can use "
                + $"{Screen.FormatCount(Capabilities.TransactionKeysMax)} keys.", first);
        }
        foreach (RecordedCommand script in request.Commands.Where(static command => command.Calls.Count > 0))
        {
            if (request.IsMulti && script.Calls.Count > Capabilities.QueuedScriptCallsMax)
            {
                findings.Add(Rules.OverLimit, "script in MULTI", "A script inside MULTI can call "
                    + $"{Screen.FormatCount(Capabilities.QueuedScriptCallsMax)} commands.", script);
            }
            if ((script.Calls[^1].Seconds - script.Seconds) * 1000 > ScriptTimeMsMax)
                ReportSlowScript(findings, script.Location);
        }
    }

    /// <summary>Examines a known command, and returns whether it is small enough to be tried.</summary>
    internal bool Fits(RecordedCommand command, bool isInTransaction)
    {
        ExamineValues(command, isInTransaction);
        if (command.Arguments.Length > RespLimits.Default.ArgumentsMax)
        {
            findings.Add(Rules.OverLimit, $"{command.Title} arguments",
                $"A command can have {Screen.FormatCount(RespLimits.Default.ArgumentsMax)} arguments.", command);
            return false;
        }
        int longAt = isInTransaction ? 0 : Capabilities.LongArgumentOf(command.Spec!);
        bool fits = true;
        for (int index = 1; index < command.Arguments.Length; index++)
        {
            int length = command.Arguments[index].Length;
            fits &= length <= RecordBytesMax;
            int limit = index == longAt ? RespLimits.BulkBytesHardMax : RecordBytesMax;
            if (length > limit)
                ReportOverLimit(command, "argument", "An argument", limit);
            else if (length > RecordBytesMax && command.Arguments[1].Length > Capabilities.ChunkedKeyBytesMax)
                ReportOverLimit(command, "key name", "The name of a large key", Capabilities.ChunkedKeyBytesMax);
        }
        return fits;
    }

    private static bool ReadsWholeValue(RecordedCommand command, RowKind kind, bool isInTransaction) =>
        command.Name switch
        {
            "getdel" or "getex" or "getset" => true,
            "set" => command.HasWord("GET", 3),
            "sort" when command.HasWord("STORE", 2) && (command.HasWord("BY", 2) || command.HasWord("GET", 2)) => true,
            "dump" => isInTransaction || !DataSummary.IsCoreType(kind),
            "bitop" or "sort" or "sort_ro" or "sinter" or "sunion" or "sdiff" or "sinterstore" or "sunionstore"
                or "sdiffstore" or "zinter" or "zunion" or "zdiff" or "zinterstore" or "zunionstore" or "zdiffstore" =>
                isInTransaction,
            _ => false,
        };

    private static bool ReturnsAllElements(RecordedCommand command) =>
        command.Name is "hgetall" or "hkeys" or "hvals" or "smembers"
        || (command.Name is "lrange" or "zrange" or "zrevrange"
            && command.Arguments is [_, _, [(byte)'0'], [(byte)'-', (byte)'1'], ..]);

    private void ExamineValues(RecordedCommand command, bool isInTransaction)
    {
        if (command.Name == "keys" && data.KeyNameBytes > Capabilities.KeysReplyBytesMax)
        {
            findings.Add(Rules.NearLimit, "KEYS",
                $"The reply can have {ByteSize.Format(Capabilities.KeysReplyBytesMax)}, "
                + $"and all key names have {ByteSize.Format((long)data.KeyNameBytes)}. Use SCAN.", command);
        }
        if (command is { Name: "lcs", Keys: [var left, var right] }
            && data.LargeValues.GetValueOrDefault(left).Bytes * data.LargeValues.GetValueOrDefault(right).Bytes
                > Capabilities.LcsCellsMax)
        {
            findings.Add(Rules.OverLimit, "LCS value",
                $"The product of both lengths can be {Screen.FormatCount(Capabilities.LcsCellsMax)}.", command);
        }
        // The first key of these commands is only overwritten.
        bool stores = command.Name == "bitop" || command.Name.EndsWith("store", StringComparison.Ordinal);
        foreach (KeyName key in command.Name == "sort" ? command.Keys.Take(1) : command.Keys.Skip(stores ? 1 : 0))
        {
            if (data.LargeValues.TryGetValue(key, out (RowKind Kind, long Bytes) value))
                ExamineValue(command, key, value.Kind, value.Bytes, isInTransaction);
        }
    }

    private void ExamineValue(RecordedCommand command, KeyName key, RowKind kind, long bytes, bool isInTransaction)
    {
        // Only the length of a string is exact. A collection usually takes more memory in Redis than its elements.
        if (kind == RowKind.String && command.Name == "mget" && bytes > RecordBytesMax)
        {
            ReportOverLimit(command, "value", "A string that this command reads", RecordBytesMax);
        }
        else if (bytes > Capabilities.FullValueBytesMax && ReadsWholeValue(command, kind, isInTransaction))
        {
            findings.Add(kind == RowKind.String ? Rules.OverLimit : Rules.NearLimit, $"{command.Title} value",
                "This call reads the value in one piece, which is limited to "
                + $"{ByteSize.Format(Capabilities.FullValueBytesMax)}.", key);
        }
        else if (bytes > PagedReplyBytesMax && isInTransaction && ReturnsAllElements(command))
        {
            findings.Add(Rules.NearLimit, $"{command.Title} reply", "In a transaction or script, a reply from a paged "
                + $"collection is limited to {ByteSize.Format(PagedReplyBytesMax)}.", key);
        }
        else if (bytes >= SlowRenameBytesMin && command is { Name: "rename" or "renamenx", Keys: [var from, var to] }
            && Slots.Of(from.Key) != Slots.Of(to.Key))
        {
            // After the command, the value is under the second name, so either key shows its size.
            findings.Add(Rules.SlowRename, command.Title,
                "Renaming a key into another partition copies its value, which takes linear time.", key);
        }
    }

    private void ReportOverLimit(RecordedCommand command, string part, string what, long bytes) =>
        findings.Add(Rules.OverLimit, $"{command.Title} {part}", $"{what} can have {ByteSize.Format(bytes)}.", command);
}
