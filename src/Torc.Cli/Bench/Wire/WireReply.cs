namespace Torc.Cli.Bench.Wire;

/// <summary>The result of parsing one reply in a benchmark.</summary>
internal enum WireReply
{
    /// <summary>The reply has not fully arrived yet.</summary>
    NeedMore,
    Done,

    /// <summary>The request succeeded, but the key does not exist.</summary>
    KeyMissing,

    /// <summary>The server replied with an error.</summary>
    Failed,

    /// <summary>The input violates the protocol, so the connection is unusable.</summary>
    ProtocolError,
}
