using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// Receives a RESP2 reply on the shard that started the command. The reply is valid only during the call.
/// </summary>
internal delegate void BackgroundReply(ReadOnlySpan<byte> reply);

/// <summary>
/// Runs commands for a shard's background work as if a client of this node had sent them, so they can be plans and
/// transactions on any keys. Internal commands are allowed, and ACLs, pauses and statistics do not apply. A plan runs
/// one client command as several requests.
/// </summary>
internal interface IBackgroundCommands
{
    /// <summary>Starts a command at QUORUM. Commands overlap, so the caller has to limit their number.</summary>
    /// <param name="database">The database number as clients see it.</param>
    /// <param name="command">The command's name.</param>
    /// <param name="arguments">The arguments after the name.</param>
    /// <param name="onReply">Is called exactly once, and never during this call.</param>
    void Run(byte database, string command, IEnumerable<byte[]> arguments, BackgroundReply onReply);

    /// <summary>Runs a copy of a routed write as a transaction, with its level, protocol and request ID.</summary>
    void RunAsTransaction(Request write, BackgroundReply onReply);

    /// <summary>
    /// Continues the commands after the shard has handled a batch of inputs. Returns false if there was nothing to do.
    /// </summary>
    bool Advance();

    /// <summary>Handles a <see cref="PeerMessageKind.BackgroundReply"/> from this node.</summary>
    void Handle(in PeerMessage message);
}
