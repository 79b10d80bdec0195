namespace Torc.SystemTests.Faults.Atomicity;

/// <summary>What a client was told about a write.</summary>
internal enum Outcome
{
    /// <summary>TIMEOUT or a lost connection: the write is applied once or not at all, possibly later.</summary>
    Unknown,

    /// <summary>The write must be applied exactly once.</summary>
    Acknowledged,

    /// <summary>Any other error, or a nil reply: the write must never be applied.</summary>
    Refused,
}
