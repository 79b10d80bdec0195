using System.Net.Sockets;
using System.Text;
using Torc.Core.Scaling;

namespace Torc.Services.Scaling;

/// <summary>
/// Asks the <c>torc dev --auto</c> process to start and stop nodes. All nodes are its children, so they outlive the
/// node that runs the autoscaler, and stop with Ctrl-C. A request and its reply are one line each. The reply is
/// <see cref="Done"/> followed by the peer addresses, or an error message.
/// </summary>
internal sealed class ProcessProvisioner(string socketPath) : Provisioner
{
    internal const string Done = "done";

    public override string Name => "processes";

    protected override async Task<IReadOnlyList<string>> Run(ProvisionerCall call, CancellationToken cancelled)
    {
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(socketPath), cancelled);
        }
        catch (SocketException)
        {
            throw new ProvisionerException("the 'torc dev --auto' that started this node is no longer running.");
        }
        await using var stream = new NetworkStream(socket);
        await stream.WriteAsync(Encoding.UTF8.GetBytes(string.Join(' ', ArgumentsOf(call)) + "\n"), cancelled);
        using var reader = new StreamReader(stream);
        string answer = await reader.ReadLineAsync(cancelled) ?? "'torc dev --auto' has stopped.";
        return answer.Split(' ') is [Done, .. string[] addresses] ? addresses : throw new ProvisionerException(answer);
    }
}
