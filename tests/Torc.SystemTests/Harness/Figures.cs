
namespace Torc.SystemTests.Harness;

/// <summary>
/// Reports a test's measurements in the test output, and appends them to the file named by TORC_FIGURES, if it is set.
/// </summary>
internal static class Figures
{
    internal static void Report(ITestOutputHelper output, string line)
    {
        output.WriteLine(line);
        if (Environment.GetEnvironmentVariable("TORC_FIGURES") is { Length: > 0 } file)
            File.AppendAllText(file, line + Environment.NewLine);
    }
}
