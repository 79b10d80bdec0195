using Microsoft.Extensions.Logging;
using Torc.Platform.Logging;

namespace Torc.Tests.Platform.Logging;

public sealed class LineLoggerProviderTests
{
    [Fact]
    public void A_message_with_line_breaks_is_logged_as_one_line()
    {
        var to = new StringWriter { NewLine = "\n" };
        using var provider = new LineLoggerProvider(to, LineLevel.Info, static () => new DateTime(2026, 1, 2, 3, 4, 5, 6, DateTimeKind.Utc));
        ILogger log = provider.CreateLogger("Torc.Hosting.NodeHost");
        log.Log(LogLevel.Warning, default, "two\r\nlines", null, static (text, _) => text);
        log.Log(LogLevel.Debug, default, "not wanted", null, static (text, _) => text);
        to.ToString().ShouldBe("2026-01-02T03:04:05.006Z warning NodeHost: two lines\n");
    }
}
