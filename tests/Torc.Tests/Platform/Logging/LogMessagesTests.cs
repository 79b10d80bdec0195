using System.Text.RegularExpressions;
using Torc.Tests.Architecture;

namespace Torc.Tests.Platform.Logging;

public sealed partial class LogMessagesTests
{
    [Fact]
    public void Every_message_has_its_own_event_id()
    {
        string folder = Path.Combine(Repository.Root, "src");
        string[] ids = [.. Directory.EnumerateFiles(folder, "*.cs", SearchOption.AllDirectories)
            .SelectMany(static file => EventId().Matches(File.ReadAllText(file)))
            .Select(static match => match.Groups[1].Value)];

        ids.ShouldNotBeEmpty();
        ids.ShouldBeUnique();
    }

    [GeneratedRegex(@"\[LoggerMessage\((\d+),")]
    private static partial Regex EventId();
}
