using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>The outcome of a <see cref="PagedReader"/>'s attempt. The default means success.</summary>
/// <param name="Wait">What to wait for before the next attempt, which must look the row up again.</param>
/// <param name="Error">The error for the client, if waiting will not help.</param>
internal readonly record struct PagedRead(PendingIoWait? Wait, string? Error);

/// <summary>
/// Lets queries and indexes read the elements of a row that may be paged (a collection stored as a tree whose nodes may
/// be on disk). Reading a node that is not in memory throws a page fault, which this class catches in order to load the
/// node. A reader remembers the faults of one row at a time.
/// </summary>
/// <remarks>
/// A fault interrupts the visit callback at an arbitrary element, so the callback must be safe to repeat. Unless the
/// attempt succeeds, the row's view is invalid after the call.
/// </remarks>
internal sealed class PagedReader(Shard shard, string tooLargeRemedy = PagedReader.ExcludeKeyAdvice)
{
    public const string ExcludeKeyAdvice = "exclude the key from the query";

    private const int ShownKeyBytesMax = 100;

    private PageFaults _faults;
    private ulong _keyHash;

    public static bool IsPaged(in RowView row) => row.Large is LargeRow { Paged: not null };

    /// <summary>Names a key's value in an error message.</summary>
    public static string Describe(ReadOnlySpan<byte> key) =>
        $"the value of '{ArgumentText.Text(key[..Math.Min(key.Length, ShownKeyBytesMax)])}'";

    /// <summary>
    /// Runs a visit in the middle of a write, where the caller can neither wait nor start a disk read. Returns false if
    /// the visit needs a tree node that is not in memory.
    /// </summary>
    public static bool TryReadNow(Shard shard, ReadOnlySpan<byte> key, scoped in RowView row, RowVisit visit) =>
        Attempt(shard, default, key, row, visit) is null;

    /// <summary>Runs a visit that reads a few elements.</summary>
    public PagedRead Read(in RecordKey key, scoped in RowView row, RowVisit visit)
    {
        if (key.Hash != _keyHash)
            _faults = default;
        _keyHash = key.Hash;
        PageFaultException? fault = Attempt(shard, _faults, key.Key, row, visit);
        if (fault is { IsTemporary: true })
        {
            _faults.Add(fault, shard.Now);
            return new PagedRead(new PendingIoWait(shard.Paging.Load(key, fault)), null);
        }
        _faults = default;
        return fault is null ? default : Failure(key.Key, fault.Fault);
    }

    /// <summary>Runs a visit that copies all elements, unless they need more memory than one command may use.</summary>
    public PagedRead ReadAll(in RecordKey key, scoped in RowView row, RowVisit visit) =>
        IsPaged(row) && row.Large!.Length > shard.Paging.Cache.CommandBytesMax
            ? Failure(key.Key, PageFault.TooLarge)
            : Read(key, row, visit);

    private static PageFaultException? Attempt(
        Shard shard, in PageFaults faults, ReadOnlySpan<byte> key, scoped in RowView row, RowVisit visit)
    {
        using PageFaults.Scope scope = faults.Enter(shard.Paging.Cache, reply: null);
        try
        {
            visit(key, row);
            return null;
        }
        catch (PageFaultException fault)
        {
            return fault;
        }
    }

    private PagedRead Failure(ReadOnlySpan<byte> key, PageFault fault) => new(null, fault == PageFault.Damaged
        ? PageFaults.DamagedError(Describe(key))
        : $"ERR {Describe(key)} is kept on disk, and is larger than the {shard.Paging.Cache.CommandBytesMax} bytes of "
            + $"memory that one command may use; {tooLargeRemedy}, or raise maxmemory");
}
