using Torc.Cli.Client;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>
/// The keys of a live import whose values may differ from those in the source Redis, because a command's result depends
/// on Redis's memory layout, or on an option that the cluster lacks. Such commands can be frequent, so they are
/// replayed as usual and the keys are copied only once, at the cut-over.
/// </summary>
/// <remarks>
/// The names are also kept in a set next to the checkpoint, so that they survive a restart of the import. A name is
/// added before its command runs and removed after its key is deleted, so the set never lacks a name.
/// </remarks>
internal sealed class InexactKeys(ICommandChannel cluster, int firstSlot, KeyCopier copier, ImportReport report)
{
    /// <summary>XADD has its trimming options among this many arguments after the key.</summary>
    private const int StreamOptionsMax = 12;

    private const int CopiedAtOnceMax = 128;

    private readonly string _setKey = Checkpoint.InexactKeyOf(firstSlot);
    private readonly List<KeyName> _deleted = [];

    private HashSet<KeyName> Names => field ??= [.. cluster.CallOrThrow(0, "SMEMBERS", _setKey).Items
        .Select(static member => new KeyName(member.Bytes.Span[0], member.Bytes[1..].ToArray()))];

    /// <summary>
    /// Records the keys that these writes may leave different from the source. Call this before applying them.
    /// </summary>
    internal void Track(List<PreparedWrite> writes)
    {
        List<KeyName> added = [];
        foreach (PreparedWrite write in writes)
        {
            if (write.Name is "del" or "unlink")
            {
                if (Names.Count > 0)
                    _deleted.AddRange(write.Keys.Where(Names.Remove));
            }
            else if (write.IsInexact || DependsOnLayout(write) || (Names.Count > 0 && write.Keys.Any(Names.Contains)))
            {
                added.AddRange(write.WrittenKeys.Where(Names.Add));
            }
        }
        UpdateSet("SADD", added);
    }

    /// <summary>
    /// Removes deleted keys from the stored set. Call this after the tracked writes have been applied.
    /// </summary>
    internal void Prune()
    {
        UpdateSet("SREM", _deleted.Where(name => !Names.Contains(name)));
        _deleted.Clear();
    }

    /// <summary>Runs a flush or SWAPDB, which would delete or move the set.</summary>
    /// <param name="change">Changes the databases.</param>
    /// <param name="rename">Gives a key's name after the change, or null if the key is gone.</param>
    internal void RunFlushOrSwap(Action change, Func<KeyName, KeyName?> rename)
    {
        KeyName[] remaining = [.. Names.Select(rename).OfType<KeyName>()];
        Clear();
        change();
        Names.UnionWith(remaining);
        UpdateSet("SADD", remaining);
    }

    internal void Clear()
    {
        Names.Clear();
        _deleted.Clear();
        cluster.CallOrThrow(0, "DEL", _setKey);
    }

    /// <summary>Replaces the keys with their current values on the source.</summary>
    /// <param name="others">Additional keys to copy.</param>
    /// <param name="beforeStoring">
    /// Called before each batch is stored, with the replication offset at which it was read.
    /// </param>
    internal void Copy(IEnumerable<KeyName> others, Action<long> beforeStoring)
    {
        Names.UnionWith(others);
        try
        {
            foreach (KeyName[] keys in Names.GroupBy(copier.SlotGroupOf).SelectMany(static g => g.Chunk(CopiedAtOnceMax)))
            {
                KeyCopy copy = copier.Read(keys);
                beforeStoring(copy.Offset);
                copier.Store(copy.Values);
            }
        }
        catch (RefusedException error)
        {
            report.WarnOnce($"{Names.First()}, and any other key that the cut-over has to copy again, may "
                + $"differ from the source, which refuses to send it ({error.Message}). To find out, use --verify");
        }
    }

    /// <summary>
    /// A trim with ACKED stops at a boundary between Redis's blocks of entries. SORT BY ALPHA leaves elements with
    /// equal weights in the order of a hash table, and a search with ANY takes the first matches that it finds. Top-k
    /// counters decay at random, Redis compresses a t-digest when it is read, and it compacts large cuckoo filters.
    /// </summary>
    internal static bool DependsOnLayout(PreparedWrite write) => write.Name switch
    {
        "xadd" or "xtrim" => write.HasArgument("ACKED", StreamOptionsMax)
            && (write.HasArgument("MAXLEN", StreamOptionsMax) || write.HasArgument("MINID", StreamOptionsMax)),
        "sort" => write.HasArgument("BY") && write.HasArgument("ALPHA"),
        "georadius" or "georadiusbymember" or "geosearchstore" => write.HasArgument("ANY"),
        "topk.add" or "topk.incrby" or "tdigest.add" or "tdigest.merge" or "cf.del" => true,
        _ => false,
    };

    private void UpdateSet(string command, IEnumerable<KeyName> names)
    {
        foreach (KeyName[] chunk in names.Chunk(ClusterReader.BatchKeys))
            cluster.CallOrThrow(0, [command, _setKey, .. chunk.Select(Encode)]);

        static byte[] Encode(KeyName name) => [(byte)name.Database, .. name.Key];
    }
}
