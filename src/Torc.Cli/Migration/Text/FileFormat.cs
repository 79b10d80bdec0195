using Torc.Platform.Settings;

namespace Torc.Cli.Migration.Text;

internal enum FileFormat
{
    Rdb,

    /// <summary>The RDB format of Valkey 9.</summary>
    Valkey,
    Csv,
    Jsonl,
}

internal static class FileFormats
{
    internal const string Names = "rdb|valkey|csv|jsonl";

    internal static FileFormat? OfPath(string path) => Path.GetExtension(path).ToLowerInvariant() switch
    {
        ".rdb" => FileFormat.Rdb,
        ".csv" or ".tsv" => FileFormat.Csv,
        ".jsonl" or ".ndjson" => FileFormat.Jsonl,
        _ => null,
    };

    internal static FileFormat? Parse(string? name) => name is null ? null
        : Names.Split('|').Contains(name) ? Enum.Parse<FileFormat>(name, ignoreCase: true)
        : throw new SettingException($"--format '{name}' is not one of {Names}.");
}
