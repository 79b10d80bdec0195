using System.Text;
using Torc.Base;
using Torc.Cli.Migration.Target;

namespace Torc.Cli.Migration;

/// <summary>
/// Merges commands of one transaction that differ only in their stream IDs or hash fields. Redis replicates one XCLAIM
/// for each entry that XREADGROUP delivers, and one HDEL for each field that expires, but Torc rewrites the whole
/// group, or a small hash, for each command.
/// </summary>
/// <remarks>
/// Merging a command into an earlier one moves it ahead of the commands in between. That is allowed only if those
/// commands use other keys, or belong to the same <see cref="Family"/> and use other IDs or fields.
/// </remarks>
internal sealed class CommandMerger
{
    private readonly List<Merged> _commands = [];
    private readonly Dictionary<KeyName, Run> _runs = [];

    /// <summary>The commands of one family commute if they use different items.</summary>
    private enum Family
    {
        PendingEntries,
        Fields,

        /// <summary>Deleting the last field also removes the key's TTL, so HDEL does not commute with HSET.</summary>
        DeletedFields,
    }

    /// <summary>Returns the commands to send, each with the first write that was merged into it.</summary>
    internal static List<(ReplayedCommand Command, PreparedWrite Write)> Merge(IEnumerable<PreparedWrite> writes)
    {
        var merger = new CommandMerger();
        foreach (PreparedWrite write in writes)
            merger.Add(write);
        return [.. merger._commands.SelectMany(static merged => merged.CommandsToSend().Select(step => (step, merged.First)))];
    }

    private static ArgumentLayout? LayoutOf(PreparedWrite write)
    {
        byte[][] args = write.Arguments;
        return write.Name switch
        {
            // Redis replicates: XCLAIM key group consumer 0 id TIME ms RETRYCOUNT n FORCE JUSTID LASTID id
            "xclaim" when args.Length >= 14 && Is(4, "0") && Is(6, "TIME") && Is(12, "LASTID") =>
                new ArgumentLayout(Family.PendingEntries, 5, 6, LastIdAt: 13),
            "xack" => TrailingItems(Family.PendingEntries, 3, 1),
            "hdel" => TrailingItems(Family.DeletedFields, 2, 1),
            "hset" => TrailingItems(Family.Fields, 2, 2),
            "hsetex" when Is(2, "PXAT") => CountedItems(4, 2),
            "hpexpireat" => CountedItems(Is(3, "FIELDS") ? 3 : 4, 1),
            "hpersist" => CountedItems(2, 1),
            _ => null,
        };

        bool Is(int at, string word) => at < args.Length && Ascii.EqualsIgnoreCase(args[at], word);

        ArgumentLayout? TrailingItems(Family family, int start, int step) => args.Length > start && (args.Length - start) % step == 0
            ? new ArgumentLayout(family, start, args.Length, step)
            : null;

        ArgumentLayout? CountedItems(int at, int step) => Is(at, "FIELDS") && Is(at + 1, $"{(args.Length - at - 2) / step}")
            && TrailingItems(Family.Fields, at + 2, step) is { } layout ? layout with { CountAt = at + 1 } : null;
    }

    private void Add(PreparedWrite write)
    {
        if (LayoutOf(write) is { } layout)
        {
            Join(write, layout);
            return;
        }
        if (write.ReadsUndeclaredKeys)
            _runs.Clear();
        if (_runs.Count > 0)
            Array.ForEach(write.Keys, key => _runs.Remove(key));
        _commands.Add(new Merged(write, null));
    }

    private void Join(PreparedWrite write, ArgumentLayout layout)
    {
        byte[][] args = write.Arguments;
        var key = new KeyName(write.Command.Database, args[1]);
        if (!_runs.TryGetValue(key, out Run? run) || run.Family != layout.Family)
            _runs[key] = run = new Run(layout.Family);
        byte[][] items = args[layout.Start..layout.End];
        byte[][] names = [.. items.Where((_, at) => at % layout.Step == 0)];
        byte[] signature = layout.Signature(args);
        if (!run.BySignature.TryGetValue(signature, out int index)
            || names.Any(name => run.LastUse.GetValueOrDefault(name) > index))
        {
            run.BySignature[signature] = index = _commands.Count;
            _commands.Add(new Merged(write, layout));
        }
        _commands[index].Add(items, args);
        Array.ForEach(names, name => run.LastUse[name] = index);
    }

    /// <param name="Family">The family of commands that this command commutes with.</param>
    /// <param name="Start">
    /// The index of the first item argument. Items are stream IDs, fields, or field-value pairs.
    /// </param>
    /// <param name="End">The index after the last item argument.</param>
    /// <param name="Step">The number of arguments in an item.</param>
    /// <param name="CountAt">The index of the argument that counts the items, or 0 if there is none.</param>
    /// <param name="LastIdAt">
    /// The index of XCLAIM's LASTID value, or 0 if there is none. That ID only grows, so a merged command uses the last
    /// one.
    /// </param>
    private sealed record ArgumentLayout(Family Family, int Start, int End, int Step = 1, int CountAt = 0, int LastIdAt = 0)
    {
        /// <summary>The arguments that must be equal in commands that are merged.</summary>
        internal byte[] Signature(byte[][] args)
        {
            using ByteWriter signature = ByteWriter.Small();
            for (int at = 0; at < args.Length; at++)
            {
                if (at == 0 || (at > 1 && (at < Start || at >= End) && at != CountAt && at != LastIdAt))
                    signature.WriteBlob(args[at]);
            }
            return signature.Written.ToArray();
        }
    }

    /// <summary>
    /// The latest sequence of commands of one family on a key. The dictionary values are indexes into the list of
    /// merged commands.
    /// </summary>
    private sealed record Run(Family Family)
    {
        internal Dictionary<byte[], int> BySignature { get; } = new(BytesComparer.Instance);

        internal Dictionary<byte[], int> LastUse { get; } = new(BytesComparer.Instance);
    }

    private sealed class Merged(PreparedWrite first, ArgumentLayout? layout)
    {
        private readonly List<byte[]> _items = [];
        private byte[][] _last = [];

        internal PreparedWrite First => first;

        internal void Add(byte[][] items, byte[][] args)
        {
            _items.AddRange(items);
            _last = args;
        }

        internal ReplayedCommand[] CommandsToSend()
        {
            if (layout is null)
                return first.CommandsToSend;
            int tail = first.Arguments.Length - layout.End;
            byte[][] args = [.. _last[..layout.Start], .. _items, .. _last[^tail..]];
            if (layout.CountAt > 0)
                args[layout.CountAt] = Encoding.ASCII.GetBytes($"{_items.Count / layout.Step}");
            return [first.Command with { Arguments = args }];
        }
    }
}
