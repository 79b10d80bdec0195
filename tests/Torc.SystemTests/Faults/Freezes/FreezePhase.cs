namespace Torc.SystemTests.Faults.Freezes;

/// <summary>
/// The phases of a test that freezes a node with SIGSTOP, in order. A request's latency is attributed to the phase in
/// which its reply arrives.
/// </summary>
internal enum FreezePhase
{
    WarmUp,
    Healthy,
    Frozen,
    Waking,
}
