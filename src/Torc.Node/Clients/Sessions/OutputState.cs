namespace Torc.Node.Clients.Sessions;

/// <summary>Whether a connection can take the next piece of a streamed reply.</summary>
public enum OutputState
{
    Ready,

    /// <summary>The client has yet to read much of what it was sent.</summary>
    Full,

    /// <summary>The client has disconnected, so further output is discarded.</summary>
    Closed,
}
