namespace Torc.Platform.Disks;

/// <summary>
/// Thrown when the node cannot use its data directory. The message is a single line for the operator.
/// </summary>
public sealed class DataDirectoryException(string message) : Exception(message);
