namespace Torc.SystemTests.Faults.Atomicity;

/// <summary>The outcome of a write, as its client saw it.</summary>
internal enum Outcome
{
    /// <summary>TIMEOUT or a lost connection: the write is applied once or not at all, possibly later.</summary>
    Unknown,

    /// <summary>The write must be applied exactly once.</summary>
    Acknowledged,

    /// <summary>Any other error, or a nil reply: the write must never be applied.</summary>
    Refused,
}
