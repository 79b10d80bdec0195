using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>The action in a <see cref="WatchClaimMessage"/>. The numbers are part of the wire format.</summary>
internal enum WatchClaimStep : byte
{
    /// <summary>Makes or renews the claim.</summary>
    Claim = 1,
    Withdraw = 2,

    /// <summary>The replica had no older claim on the key.</summary>
    Granted = 3,

    /// <summary>The replica's older claims on the key have ended.</summary>
    GrantedAfterWait = 4,
}

/// <summary>
/// The message of a <see cref="WatchClaim"/>, which reserves a contended key between WATCH and EXEC, from cluster level
/// (feature version) 8 on. It extends the message of <see cref="KeyClaims"/>: <c>sender's shard u16 | key hash u64 |
/// claimant u8 | priority 16 | step u8</c>.
/// </summary>
internal readonly record struct WatchClaimMessage(ulong DbKeyHash, Version Priority, WatchClaimStep Step)
{
    public void Send(CommitLinks links, int ownShard, ushort node, ushort partition)
    {
        ByteWriter body = links.BeginRequest(node, PeerMessageKind.Claim, partition);
        body.WriteUInt16((ushort)ownShard);
        body.WriteUInt64(DbKeyHash);
        body.WriteByte((byte)Claimants.Watch);
        body.WriteVersion(Priority);
        body.WriteByte((byte)Step);
        links.End();
    }
}
