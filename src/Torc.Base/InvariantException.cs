namespace Torc.Base;

/// <summary>
/// Thrown when a <see cref="Check"/> assertion fails. It indicates a bug, so never catch it and continue.
/// </summary>
public sealed class InvariantException(string message) : Exception(message);
