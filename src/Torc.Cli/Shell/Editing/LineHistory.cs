namespace Torc.Cli.Shell.Editing;

/// <summary>
/// The command history, stored in a file that only its owner can read. Several shells may append to the file
/// concurrently. If there is no writable file, this session's history is still kept in memory.
/// </summary>
internal sealed class LineHistory
{
    internal const int LinesMax = 1_000;
    private readonly List<string> _lines = [];
    private readonly string? _path;

    /// <param name="path">The file, or null for none.</param>
    internal LineHistory(string? path)
    {
        _path = path;
        if (path is null || !File.Exists(path))
            return;
        try
        {
            _lines.AddRange(File.ReadAllLines(path));
            if (_lines.Count <= 2 * LinesMax)
                return;
            _lines.RemoveRange(0, _lines.Count - LinesMax);
            File.WriteAllLines(path, _lines);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            _path = null;
        }
    }

    internal IReadOnlyList<string> Lines => _lines;

    /// <summary>
    /// Returns the history file's path under <c>$XDG_STATE_HOME</c>, <c>~/.local/state</c> or, on Windows,
    /// <c>%LOCALAPPDATA%</c>. Returns null if there is no home directory.
    /// </summary>
    internal static string? DefaultPath(Func<string, string?> variable)
    {
        string? state = variable("XDG_STATE_HOME") is { Length: > 0 } given && Path.IsPathRooted(given) ? given
            : variable("HOME") is { Length: > 0 } home ? Path.Combine(home, ".local", "state")
            : variable("LOCALAPPDATA");
        return state is null ? null : Path.Combine(state, "torc", "history");
    }

    /// <summary>Appends a line, unless it repeats the previous line.</summary>
    internal void Add(string line)
    {
        if (_lines.Count > 0 && _lines[^1] == line)
            return;
        _lines.Add(line);
        if (_path is null)
            return;
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_path)!);
            var options = new FileStreamOptions { Mode = FileMode.Append, Access = FileAccess.Write, Share = FileShare.ReadWrite };
            if (!OperatingSystem.IsWindows())
                options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
            using var file = new FileStream(_path, options);
            file.Write(System.Text.Encoding.UTF8.GetBytes(line + "\n"));
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // A failure to save the history must not terminate the shell.
        }
    }
}
