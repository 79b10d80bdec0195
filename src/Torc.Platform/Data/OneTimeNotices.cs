namespace Torc.Platform.Data;

/// <summary>
/// Remembers which notices a node has already logged, so that they are not repeated at every start. They are stored one
/// per line in the file TOLD in the data directory.
/// </summary>
internal static class OneTimeNotices
{
    private const string FileName = "TOLD";

    /// <summary>
    /// Records a notice, and returns true if it is new. If the file cannot be written, the notice counts as new every
    /// time.
    /// </summary>
    internal static bool TryAdd(string directory, string notice)
    {
        string file = Path.Combine(directory, FileName);
        try
        {
            if (File.Exists(file) && File.ReadLines(file).Contains(notice))
                return false;
            File.AppendAllLines(file, [notice]);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // Repeating the notice is harmless.
        }
        return true;
    }
}
