namespace Torc.SystemTests.Clients.Matrix;

/// <summary>A client library in the compatibility matrix. It runs one named check at a time.</summary>
internal interface IMatrixClient : IDisposable
{
    /// <summary>
    /// Runs a check and returns a one-line answer. If the library throws, the answer is <c>error: </c> followed by the
    /// message.
    /// </summary>
    /// <exception cref="EndOfStreamException">The client's process has exited.</exception>
    Task<string> AskAsync(string check);
}
