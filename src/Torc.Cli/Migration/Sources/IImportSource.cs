using Torc.Commands.Migration;

namespace Torc.Cli.Migration.Sources;

/// <summary>A file or a server whose contents can be imported.</summary>
internal interface IImportSource
{
    /// <summary>Names the source in messages, without a password.</summary>
    string Name { get; }

    /// <summary>Whether reading the source twice is cheap and gives the same records.</summary>
    bool IsFile { get; }

    /// <summary>Reads all records, and shows the progress of this step.</summary>
    /// <param name="step">Names the step, such as "importing".</param>
    /// <param name="onRecord">
    /// Receives each record. If it throws <see cref="InvalidDataException"/>, the source adds its position to the
    /// error.
    /// </param>
    /// <param name="spool">
    /// Allows spooling large collections to temporary files. If null, every value is held in memory.
    /// </param>
    /// <param name="cancelled">Ends the reading with an exception.</param>
    void Read(string step, Action<SourceRecord> onRecord, SpoolOptions? spool, CancellationToken cancelled);
}
