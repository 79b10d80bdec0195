namespace Torc.Simulator.Clients;

/// <summary>
/// The commands that clients use on the keys that are checked for linearizability
/// (<see cref="Checkers.OrderChecker"/>).
/// </summary>
public enum OrderedCommands
{
    /// <summary>The run has no such keys.</summary>
    None,

    /// <summary>GET and the read-modify-write commands: INCR, APPEND, SET NX and GETDEL.</summary>
    Updates,

    /// <summary>The commands of <see cref="Updates"/>, and also SET and DEL.</summary>
    All,
}
