namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Loads the scripts and functions that a transaction calls before the transaction begins, because it cannot wait for
/// them later.
/// </summary>
internal interface IScriptLoader
{
    bool IsWaiting { get; }

    /// <summary>
    /// Handles the reply to any request that EXEC has issued, where the part is that request's sequence number. Returns
    /// false if the reply is an error that ends the load.
    /// </summary>
    bool TryAccept(int part, ReadOnlySpan<byte> reply);
}
