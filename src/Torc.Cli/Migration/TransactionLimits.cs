using System.Text;
using Torc.Cli.Migration.Target;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>
/// Finds the writes that the cluster accepts only outside a transaction. They are found in advance, because such a
/// write fails its whole transaction, and an earlier release would apply the commands after it.
/// </summary>
/// <param name="cluster">The connection that is used to look up the sizes of values.</param>
/// <param name="argumentBytes">The cluster's limit for one argument, which the other limits are multiples of.</param>
internal sealed class TransactionLimits(ICommandChannel cluster, int argumentBytes)
{
    /// <summary>Low enough that two commands with this many keys stay within a shard's limit on locked keys.</summary>
    internal const int ArgumentsMax = 32_000;

    private const int PieceArguments = 4_000;

    /// <summary>How much one command may add to a value, which leaves room for the rest of its batch.</summary>
    private readonly int _bytesMax = argumentBytes / 4;

    /// <summary>Whether the command must run outside a transaction, regardless of the stored values.</summary>
    internal bool RunsAlone(PreparedWrite write) =>
        write.Spec.Keys.IsNone || write.RestoreValue is not null || write.Kind == WriteKind.FromUnsupportedDatabase
        || write.Bytes >= _bytesMax || (write.Arguments.Length > ArgumentsMax && write.Keys.Length > 1);

    /// <summary>
    /// Returns the number of leading writes that can form a transaction. If it is 0, the first write must run alone.
    /// </summary>
    internal int CountForTransaction(List<PreparedWrite> writes)
    {
        int end = writes.FindIndex(RunsAlone) is >= 0 and int alone ? alone : writes.Count;
        Dictionary<KeyName, long> sizes = SizesOf(
            [.. writes.Take(end).Where(DependsOnSize).Select(static write => write.Keys[0]).Distinct()]);
        HashSet<KeyName> mayHaveShrunk = [];
        for (int index = 0; index < end && sizes.Count > 0; index++)
        {
            PreparedWrite write = writes[index];
            if (DependsOnSize(write) && !Fits(write, write.Keys[0]))
                return index;
            if (OffsetOf(write) is null)
                mayHaveShrunk.UnionWith(write.WrittenKeys);
        }
        return end;

        bool Fits(PreparedWrite write, KeyName key) => MovesValue(write)
            ? sizes[key] < argumentBytes
            : !mayHaveShrunk.Contains(key) && OffsetOf(write) < sizes[key] + _bytesMax;
    }

    /// <summary>Divides a command with a long list of keys or elements into commands with the same effect.</summary>
    internal IEnumerable<ReplayedCommand> Split(ReplayedCommand command)
    {
        byte[][] args = command.Arguments;
        string name = ReplayRules.NameOf(args);
        (int start, int step) = name switch
        {
            "del" or "unlink" => (1, 1),
            "mset" or "msetnx" => (1, 2),
            "rpush" or "lpush" or "rpushx" or "lpushx" or "sadd" or "srem" or "hdel" or "zrem" or "pfadd" => (2, 1),
            "hset" or "hmset" => (2, 2),
            "zadd" => (2 + args.Skip(2).TakeWhile(IsAddOption).Count(), 2),
            _ => (args.Length, 1),
        };
        if (args.Length <= start || (args.Length - start) % step != 0)
        {
            yield return command;
            yield break;
        }
        for (int first = start, end; first < args.Length; first = end)
        {
            end = EndOfPiece(args, first, step);
            // Redis replicates MSETNX only if it succeeded, and a piece would fail on a key that an earlier one set.
            // Unlike MSET, SET accepts a value of any size.
            byte[][] head = name is not ("mset" or "msetnx") ? args[..start]
                : end - first == step ? [[.. "SET"u8]]
                : [[.. "MSET"u8]];
            yield return command with { Arguments = [.. head, .. args[first..end]] };
        }

        static bool IsAddOption(byte[] word) =>
            Encoding.Latin1.GetString(word).ToUpperInvariant() is "NX" or "XX" or "GT" or "LT" or "CH" or "INCR";
    }

    /// <summary>The highest byte that a command writes within a string, or null for other commands.</summary>
    private static long? OffsetOf(PreparedWrite write) => write.Name switch
    {
        "setrange" when write.Arguments.Length == 4 => NumberOf(write.Arguments[2]),
        "setbit" when write.Arguments.Length == 4 => NumberOf(write.Arguments[2]) / 8,
        "bitfield" when write.Arguments.Length > 3 =>
            write.Arguments.Skip(2).Zip(write.Arguments.Skip(3), BitOf).Max() / 8,
        _ => null,
    };

    /// <summary>
    /// Returns the bit offset of a BITFIELD argument pair such as <c>u8 100</c> or <c>u8 #3</c>, or 0 for other
    /// arguments.
    /// </summary>
    private static long BitOf(byte[] type, byte[] offset) =>
        type is [(byte)'i' or (byte)'u' or (byte)'I' or (byte)'U', .. var width] && NumberOf(width) is > 0 and var bits
            ? offset is [(byte)'#', .. var index] ? NumberOf(index) * bits : NumberOf(offset)
            : 0;

    private static long NumberOf(byte[] text) => long.TryParse(text, out long number) ? number : 0;

    private static bool MovesValue(PreparedWrite write) =>
        write.Name is "rename" or "renamenx" or "copy" or "move" && write.Keys.Length == 2;

    private bool DependsOnSize(PreparedWrite write) => MovesValue(write) || OffsetOf(write) >= _bytesMax;

    private int EndOfPiece(byte[][] args, int first, int step)
    {
        long bytes = 0;
        for (int at = first; at < args.Length; at += step)
        {
            bytes += args[at].LongLength + (step == 2 ? args[at + 1].Length : 0);
            if (at > first && (bytes >= _bytesMax || at - first >= PieceArguments))
                return at;
        }
        return args.Length;
    }

    /// <summary>Looks up the length of each value, which is the third item in the reply to TORC.READ.</summary>
    private Dictionary<KeyName, long> SizesOf(KeyName[] keys)
    {
        if (keys.Length == 0)
            return [];
        using var batch = new CommandBatch();
        foreach (KeyName key in keys)
            batch.Add("SELECT", key.Database).Add("TORC.READ", key.Key, 0, 0);
        RespValue[] replies = cluster.CallOrThrow(batch);
        return keys.Index().ToDictionary(
            static key => key.Item,
            key => replies[(2 * key.Index) + 1] is { IsNull: false } value ? value.Items[2].Integer : 0);
    }
}
