namespace Torc.Node.Replication.Contracts;

/// <summary>How a read handler treats a reply that is too long to be built at once.</summary>
internal enum ReplyStreaming : byte
{
    /// <summary>The reply has to be in one piece, as in MULTI and scripts, so the limits on replies apply.</summary>
    Never,

    /// <summary>The handler may answer with a <see cref="ReplyHandle"/>.</summary>
    Accepted,

    /// <summary>
    /// The command runs in an optimistic transaction, whose rows may have uncommitted changes. The handler fails that
    /// run, and the command runs again by a route that accepts a handle.
    /// </summary>
    AfterRetry,
}
