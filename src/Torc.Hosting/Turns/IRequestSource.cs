namespace Torc.Hosting.Turns;

/// <summary>The connection that a <see cref="RequestBatch"/> came from.</summary>
internal interface IRequestSource
{
    /// <summary>Whether the client has disconnected, in which case its queued requests can be dropped.</summary>
    bool IsClosed { get; }
}
