namespace Torc.Storage;

/// <summary>An immutable condition on key names, which any thread may evaluate.</summary>
public interface IKeyPattern
{
    bool Matches(ReadOnlySpan<byte> key);

    /// <summary>Whether both patterns are known to match the same keys.</summary>
    bool IsSameAs(IKeyPattern other);
}
