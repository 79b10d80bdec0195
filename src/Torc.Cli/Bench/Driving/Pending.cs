using Torc.Cli.Bench.Workloads;

namespace Torc.Cli.Bench.Driving;

/// <summary>The role of an in-flight request within its benchmark operation.</summary>
internal enum PendingKind : byte
{
    /// <summary>The operation's only request.</summary>
    Single,

    /// <summary>The read of a read-modify-write: its write follows.</summary>
    ReadBeforeWrite,

    /// <summary>The write of a read-modify-write.</summary>
    WriteAfterRead,

    /// <summary>A WAIT command, whose reply completes the preceding writes on the connection.</summary>
    Wait,
}

/// <summary>
/// A request that awaits its reply. <paramref name="BeganAt"/> is the time at which its operation was sent or, in a
/// rate-limited run, was scheduled to be sent.
/// </summary>
internal readonly record struct Pending(PendingKind Kind, Operation Operation, bool IsMeasured, long BeganAt, long Key);
