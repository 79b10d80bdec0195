using System.Collections.Concurrent;
using System.Reflection;
using System.Text;
using Xunit.v3;

[assembly: Torc.Tests.NoteUnreportedFailure]
[assembly: AssemblyFixture(typeof(Torc.Tests.UnreportedFailures))]

namespace Torc.Tests;

/// <summary>
/// <c>dotnet test</c> drops a failure whose message has half of a surrogate pair, and still exits with 0. A comparison
/// of two strings with emoji produces such a message. This fixture fails the run instead, with valid text.
/// </summary>
public sealed class UnreportedFailures : IDisposable
{
    internal static ConcurrentQueue<string> Messages { get; } = new();

    public void Dispose() => Messages.ShouldBeEmpty();
}

[AttributeUsage(AttributeTargets.Assembly)]
public sealed class NoteUnreportedFailureAttribute : BeforeAfterTestAttribute
{
    public override void After(MethodInfo methodUnderTest, IXunitTest test)
    {
        string message = string.Join('\n', TestContext.Current.TestState?.ExceptionMessages ?? []);
        string valid = Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(message));
        if (valid != message)
            UnreportedFailures.Messages.Enqueue($"{test.TestCase.TestClassName}.{methodUnderTest.Name}: {valid}");
    }
}
