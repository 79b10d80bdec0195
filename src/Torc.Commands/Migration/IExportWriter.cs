using Torc.Commands.Restore.Reading;

namespace Torc.Commands.Migration;

/// <summary>Writes an export in one file format.</summary>
public interface IExportWriter : IDisposable
{
    void WriteKey(int database, SavedValue value);

    /// <summary>
    /// Writes a value piece by piece. Returns false, and reads nothing, if the format needs the entire value at once.
    /// </summary>
    /// <param name="database">The key's database.</param>
    /// <param name="start">The key, with the first piece of its value, which contains the whole header.</param>
    /// <param name="rest">The other pieces.</param>
    bool TryWriteInPieces(int database, SavedValue start, IEnumerable<ReadOnlyMemory<byte>> rest) => false;

    /// <summary>
    /// Takes back the key whose <see cref="TryWriteInPieces"/> has failed. Returns false if that is impossible.
    /// </summary>
    bool TryDiscardPieces() => false;

    /// <summary>Returns false if the format cannot hold function libraries.</summary>
    bool TryWriteFunction(ReadOnlySpan<byte> code);

    /// <summary>Completes and flushes the output.</summary>
    void Finish();
}
