namespace Torc.Platform.Runtime;

/// <summary>Handles errors that must terminate the node, such as a disk failure or a violated invariant.</summary>
internal interface IFatalErrorHandler
{
    /// <summary>
    /// Logs the error and terminates the process immediately, so that no further write is acknowledged.
    /// </summary>
    void Fail(Exception error);
}
