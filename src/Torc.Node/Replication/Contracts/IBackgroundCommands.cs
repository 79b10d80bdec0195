using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// Receives a RESP2 reply on the shard that started the command. The reply is valid only during the call.
/// </summary>
internal delegate void BackgroundReply(ReadOnlySpan<byte> reply);

/// <summary>
/// Runs commands for a shard's background work as if a client of this node had sent them, so they can be multi-step
/// commands and transactions on any keys. Internal commands are allowed, and ACLs, CLIENT PAUSE and statistics do not
/// apply.
/// </summary>
internal interface IBackgroundCommands
{
    /// <summary>Starts a command at QUORUM. Commands overlap, so the caller has to limit their number.</summary>
    /// <param name="database">The database number as clients see it.</param>
    /// <param name="command">The command's name.</param>
    /// <param name="arguments">The arguments after the name.</param>
    /// <param name="onReply">Is called exactly once, and never during this call.</param>
    void Run(byte database, string command, IEnumerable<byte[]> arguments, BackgroundReply onReply);

    /// <summary>
    /// Wraps a copy of a write request in a transaction and runs it, with the same consistency level, RESP version and
    /// request ID. Change feeds need this, because they record only the writes of transactions.
    /// </summary>
    void RunAsTransaction(Request write, BackgroundReply onReply);

    /// <summary>
    /// Continues the commands after the shard has handled a batch of inputs. Returns false if there was nothing to do.
    /// </summary>
    bool Advance();

    /// <summary>Handles a <see cref="PeerMessageKind.BackgroundReply"/> from this node.</summary>
    void Handle(in PeerMessage message);
}
