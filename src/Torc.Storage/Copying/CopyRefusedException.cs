namespace Torc.Storage.Copying;

/// <summary>A log cannot be copied. The message says why, and the original is unchanged.</summary>
public sealed class CopyRefusedException(string message) : Exception(message)
{
    public bool IsCausedByCorruption { get; init; }
}
