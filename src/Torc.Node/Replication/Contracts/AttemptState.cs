namespace Torc.Node.Replication.Contracts;

/// <summary>
/// The state that a read-modify-write carries from one attempt to the next. It is separate from <see cref="Request"/>
/// because most requests need none of it, and a smaller request touches less memory.
/// </summary>
internal sealed class AttemptState
{
    /// <summary>Of a plain write that goes on as a change: the version under which it was outranked.</summary>
    public Version SupersededVersion { get; set; }

    /// <summary>What outranked it was stamped by the same node, and so came after it.</summary>
    public bool IsSupersededLocally { get; set; }

    /// <summary>What its client is told when it was made.</summary>
    public byte[] SupersededReply { get; set; } = [];

    /// <summary>Some run of it may have made the change already.</summary>
    public bool MayBeApplied { get; set; }

    /// <summary>It is a hedge (<see cref="Operations.Stalls.HedgedWrites"/>) that has written nothing yet.</summary>
    public bool IsUnwrittenHedge { get; set; }

    /// <summary>The number under which this node lists it as not settled; 0: it does not.</summary>
    public ulong InProgressNumber { get; set; }

    /// <summary>This node sent it to another coordinator, where a run may outlast the answer.</summary>
    public bool WasForwarded { get; set; }

    /// <summary>
    /// Of a change that another node's client asked for: that node's first change of the key that is not settled, and
    /// <see cref="Repeated"/> before it.
    /// </summary>
    public ulong FirstUnsettled { get; set; }

    /// <summary>
    /// It was asked for at a level of one data centre, and its coordinator has made an exact change of it.
    /// </summary>
    public bool IsUpgraded { get; set; }

    /// <summary>This coordinator must not start another one-round attempt of the forwarded command.</summary>
    public bool IsPastOneRound { get; set; }

    /// <summary>This node must refuse the forwarded command unless it can commit it in one round.</summary>
    public bool IsOffer { get; set; }

    /// <summary>An earlier operation on this node has added the command to the keyspace statistics.</summary>
    public bool IsCounted { get; set; }

    public List<ulong> Repeated { get; } = [];

    /// <summary>Work for a shard of this node, in place of a command.</summary>
    public IShardWork? Work { get; set; }

    public void Reset()
    {
        SupersededVersion = Version.None;
        SupersededReply = [];
        IsUnwrittenHedge = false;
        IsPastOneRound = false;
        IsOffer = false;
        IsCounted = false;
        MayBeApplied = IsUpgraded = IsSupersededLocally = WasForwarded = false;
        Work = null;
        FirstUnsettled = InProgressNumber = 0;
        Repeated.Clear();
    }
}
