using System.Text;
using Torc.Base;

namespace Torc.Platform.Settings;

/// <summary>A line of a settings file that assigns a value to a setting.</summary>
/// <param name="Number">The line number, starting at 1.</param>
/// <param name="Name">The setting's name as it is spelled in the file.</param>
/// <param name="Text">The value.</param>
internal readonly record struct SettingLine(int Number, string Name, ValueText Text);

/// <summary>
/// Reads and updates the settings file. It has one setting per line, as <c>name = value</c> or, as in redis.conf,
/// <c>name value</c>. Blank lines and lines that start with <c>#</c> are ignored. <see cref="ValueText"/> describes the
/// syntax of a value.
/// </summary>
internal static class SettingsFile
{
    private const int BytesMax = 1 << 20;

    /// <summary>Zero-width characters that editors and text pasted from web pages can leave in a file.</summary>
    private static readonly char[] Invisible = ['\uFEFF', '\u200B', '\u200C', '\u200D', '\u2060'];

    /// <summary>Reads the file as UTF-8, unless its byte-order mark specifies another encoding.</summary>
    internal static string Load(string path, string option = "config")
    {
        try
        {
            var file = new FileInfo(path);
            if (Directory.Exists(path))
                throw new SettingException($"{option}: {path} is a directory. Set --{option} to a file.");
            if (!file.Exists)
                throw new SettingException(
                    $"{option}: the file {path} does not exist. Set --{option} to an existing file, or omit the "
                    + "option.");
            if (file.Length > BytesMax)
                throw new SettingException(
                    $"{option}: {path} has {file.Length} bytes, which is too large for a configuration file. Check the "
                    + "path.");
            string text = File.ReadAllText(path);
            return text.Contains('\0', StringComparison.Ordinal)
                ? throw new SettingException(
                    $"{option}: {path} is not UTF-8 text (it may be UTF-16 without a byte-order mark). Save it as "
                    + "UTF-8.")
                : text;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new SettingException($"{option}: {path} cannot be read: {error.Message}");
        }
    }

    internal static IEnumerable<SettingLine> Read(string path, string text, List<string> mistakes)
    {
        int number = 0;
        foreach (string line in TextLines.Split(text))
        {
            number++;
            if (ReadLine(line, out string problem) is { } found)
                yield return found with { Number = number };
            else if (problem.Length > 0)
                mistakes.Add($"{path}, line {number}: {problem}");
        }
    }

    /// <summary>Updates some settings in the file, which is replaced atomically and keeps its permissions.</summary>
    internal static void Save(string path, IReadOnlyDictionary<string, string> values)
    {
        string text = Load(path);
        if (text.Contains('\uFFFD', StringComparison.Ordinal))
            throw new SettingException($"{path} is not UTF-8. Save it as UTF-8 first.");
        AtomicFile.Replace(path, Encoding.UTF8.GetBytes(Rewrite(text, values)));
    }

    /// <summary>
    /// Returns the text with new values for the given settings, and everything else unchanged. An existing line keeps
    /// its comment, and settings that have no line are appended. A renamed setting is written under its old name,
    /// unless the file already uses the new name, so that an earlier version can still read the file after a rollback.
    /// </summary>
    private static string Rewrite(string text, IReadOnlyDictionary<string, string> values)
    {
        var missing = new SortedDictionary<string, string>(values.ToDictionary(), StringComparer.Ordinal);
        string[] lines = TextLines.Split(text);
        string lineEnd = lines.Length > 1 ? EndingOf(lines[0]) : "\n";
        for (int index = 0; index < lines.Length; index++)
        {
            if (ReadLine(lines[index], out _) is not { } found || SettingTable.Find(found.Name) is not { } setting
                || !missing.Remove(setting.Name, out string? value))
                continue;
            string comment = found.Text.Comment.Length == 0 ? "" : " " + found.Text.Comment;
            string name = SettingTable.Normalize(found.Name) == setting.Name ? setting.Name : setting.CompatibleName;
            lines[index] = $"{name} = {ValueText.Write(value)}{comment}{EndingOf(lines[index])}";
        }
        var rewritten = new StringBuilder(string.Concat(lines));
        if (missing.Count > 0 && rewritten.Length > 0 && rewritten[^1] is not ('\n' or '\r'))
            rewritten.Append(lineEnd);
        foreach ((string name, string value) in missing)
        {
            rewritten.Append(SettingTable.Find(name)!.CompatibleName)
                .Append(" = ").Append(ValueText.Write(value)).Append(lineEnd);
        }
        return rewritten.ToString();
    }

    private static string EndingOf(string line) => line[line.AsSpan().TrimEnd("\r\n").Length..];

    /// <summary>
    /// Parses one line. Returns null for a blank line or a comment, and also for an invalid line, in which case
    /// <paramref name="problem"/> is set.
    /// </summary>
    private static SettingLine? ReadLine(string line, out string problem)
    {
        problem = "";
        string trimmed = line.Trim().Trim(Invisible).Trim();
        if (trimmed.Length == 0 || trimmed[0] == '#')
        {
            problem = CommentProblem(trimmed);
            return null;
        }
        int nameEnd = 0;
        while (nameEnd < trimmed.Length && trimmed[nameEnd] != '=' && !char.IsWhiteSpace(trimmed[nameEnd]))
            nameEnd++;
        string rest = trimmed[nameEnd..].TrimStart();
        bool hasEquals = rest.StartsWith('=');
        string value = hasEquals ? rest[1..].TrimStart() : rest;
        if (trimmed[0] == '[')
            problem = $"'{trimmed}' is a section header, but the file has no sections. Remove the line, or comment it "
                + "out with #.";
        else if (nameEnd == 0 || (!hasEquals && value.Length == 0))
            problem = $"'{trimmed}' is not in the form 'name = value'. Correct the line, or comment it out with #.";
        if (problem.Length > 0)
            return null;
        bool isAfterSpace = !hasEquals || value.Length < rest.Length - 1;
        ValueText text = ValueText.Read(value, isAfterSpace);
        problem = CommentProblem(text.Comment);
        return problem.Length > 0 ? null : new SettingLine(0, trimmed[..nameEnd], text);
    }

    private static string CommentProblem(string comment) => TextLines.CheckComment(comment) is { } why ? why + "." : "";
}
