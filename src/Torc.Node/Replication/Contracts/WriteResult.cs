using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// The form in which a write handler must produce its change. A delta is a partial row that is merged into the stored
/// one. An edit changes some elements of a large row in place.
/// </summary>
internal enum WriteMode
{
    /// <summary>A delta that merges with concurrent writes on other replicas.</summary>
    Delta,

    /// <summary>A delta or an edit of the local row, because the key has no other replica.</summary>
    OnlyReplica,

    /// <summary>
    /// The entire row or an edit, because a Paxos update replaces one exact version instead of merging.
    /// </summary>
    FullRow,

    /// <summary>
    /// Like <see cref="FullRow"/>, on a transaction's private row. The handler may run without the shard's lock.
    /// </summary>
    Transaction,
}

/// <summary>What a write handler has done, besides writing its reply. See <see cref="WriteContext.Run"/>.</summary>
internal ref struct WriteResult
{
    public bool IsChanged;

    /// <summary>The change was discarded, and the reply is the error of <see cref="UnknownTime"/>.</summary>
    public bool IsTtlRefused;

    /// <summary>
    /// Set if the handler needs a page of a large value that is only on disk. It has written no reply, and must run
    /// again once the page has been read.
    /// </summary>
    public PageFaultException? Fault;

    /// <summary>The change. It is valid until the delta's buffer or the edited row is used again.</summary>
    public RowView Delta;

    /// <summary>The greatest version in the delta.</summary>
    public Version Version;

    /// <summary>The change, if it is an edit of a large row.</summary>
    public LargeEdit? Edit;

    /// <summary>The change depends on the value that was read, so running the command again would repeat it.</summary>
    public bool DependsOnOldValue;

    /// <summary>The keyspace notifications to publish when the write is committed.</summary>
    public KeyEventList Events;

    public WriteStatistics Statistics;
}

/// <summary>What a write adds to the keyspace statistics. It is counted once, however often the handler runs.</summary>
/// <param name="IsHit">Whether the key existed, or null if the command does not return the old value.</param>
/// <param name="IsChange">Whether INFO counts the write as a change.</param>
/// <param name="Expired">The key or hash fields that the command removed by giving them a TTL in the past.</param>
internal readonly record struct WriteStatistics(bool? IsHit, bool IsChange, ExpiredParts Expired)
{
    public void AddTo(KeyCounters keys)
    {
        if (IsHit is { } isHit)
            keys.CountLookup(isHit);
        if (IsChange)
            keys.CountChanges();
        if (!Expired.IsNone)
            keys.CountExpiry(Expired);
    }
}
