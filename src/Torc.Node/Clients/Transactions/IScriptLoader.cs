namespace Torc.Node.Clients.Transactions;

/// <summary>Reads the code that a transaction calls before it begins, because it cannot wait for that later.</summary>
internal interface IScriptLoader
{
    bool IsWaiting { get; }

    /// <summary>Runs calls with the functions that were read, even if the node's cache has changed since.</summary>
    IScriptCommand Command { get; }

    /// <summary>Takes a reply to any request of the plan. Returns false if it is an error that ends the load.</summary>
    bool TryAccept(int part, ReadOnlySpan<byte> reply);
}
