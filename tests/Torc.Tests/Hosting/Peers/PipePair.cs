using System.IO.Pipelines;

namespace Torc.Tests.Hosting.Peers;

/// <summary>The two ends of an in-memory connection.</summary>
internal sealed class PipePair
{
    public PipePair()
    {
        var options = new PipeOptions(useSynchronizationContext: false);
        var leftToRight = new Pipe(options);
        var rightToLeft = new Pipe(options);
        Left = new End(rightToLeft.Reader, leftToRight.Writer);
        Right = new End(leftToRight.Reader, rightToLeft.Writer);
    }

    public IDuplexPipe Left { get; }

    public IDuplexPipe Right { get; }

    private sealed record End(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
