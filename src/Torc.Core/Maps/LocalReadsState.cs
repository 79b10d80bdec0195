namespace Torc.Core.Maps;

/// <summary>Whether the replicas of a database may answer quorum reads from their own data.</summary>
public enum LocalReadsState : byte
{
    Off = 0,
    On = 1,

    /// <summary>Off, but a replica with an older map may still hold grants, so a restarted node has to wait.</summary>
    WasOn = 2,
}
