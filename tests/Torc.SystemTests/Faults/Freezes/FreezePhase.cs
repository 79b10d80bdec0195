namespace Torc.SystemTests.Faults.Freezes;

/// <summary>The steps of one freeze, in order. A wait belongs to the phase in which its reply arrives.</summary>
internal enum FreezePhase
{
    WarmUp,
    Healthy,
    Frozen,
    Waking,
}
