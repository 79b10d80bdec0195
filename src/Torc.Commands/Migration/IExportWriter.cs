using Torc.Commands.Restore.Reading;

namespace Torc.Commands.Migration;

/// <summary>Writes an export in one file format.</summary>
public interface IExportWriter : IDisposable
{
    void WriteKey(int database, SavedValue value);

    /// <summary>Returns false if the format cannot hold function libraries.</summary>
    bool TryWriteFunction(ReadOnlySpan<byte> code);

    /// <summary>Completes and flushes the output.</summary>
    void Finish();
}
