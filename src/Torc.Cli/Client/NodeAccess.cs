using System.CommandLine;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using Torc.Platform.Settings;
using Torc.Platform.Tls;

namespace Torc.Cli.Client;

/// <summary>The credentials, TLS configuration and timeout with which a CLI command connects to a node.</summary>
/// <param name="ClientsTls">The TLS configuration for the client ports, or null for plaintext.</param>
/// <param name="HttpTls">The TLS configuration for the HTTP port, or null for plaintext.</param>
internal sealed record NodeAccess(TlsClient? ClientsTls, TlsClient? HttpTls)
{
    internal static NodeAccess Plaintext { get; } = new(null, null);

    /// <summary>The password, or empty to skip authentication.</summary>
    internal string Password { get; init; } = "";

    /// <summary>The user to authenticate as, or empty for the default user.</summary>
    internal string User { get; init; } = "";

    /// <summary>The command that logs in; null without a password.</summary>
    internal string[]? AuthCommand => Password.Length == 0 ? null : User.Length == 0 ? ["AUTH", Password] : ["AUTH", User, Password];

    /// <summary>How long to wait for the node each time; 0 means no limit.</summary>
    internal int TimeoutMs { get; init; } = ConnectionOptions.DefaultTimeoutMs;

    /// <summary>
    /// Whether to send the password without waiting for a challenge, because the node omitted part of an earlier,
    /// anonymous response.
    /// </summary>
    internal bool SendsPasswordUpFront { get; init; }

    /// <summary>
    /// Sends a GET request and blocks until the response arrives. The password is sent only when the node asks for it,
    /// and never in plain text if Redis clients use TLS. Every failure is an <see cref="IOException"/>.
    /// </summary>
    internal HttpReply Get(HostAndPort address, string path)
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            // Disable pooling, because reads on a reused connection ignore the socket's timeout.
            PooledConnectionLifetime = TimeSpan.Zero,
            ConnectCallback = (_, _) => ValueTask.FromResult(ConnectHttp(address)),
        };
        string user = User.Length == 0 ? "default" : User;
        bool maySendPassword = Password.Length > 0 && (HttpTls is not null || ClientsTls is null);
        if (maySendPassword)
            handler.Credentials = new NetworkCredential(user, Password);
        using var client = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
        if (maySendPassword && SendsPasswordUpFront)
        {
            string login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{Password}"));
            client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Basic", login);
        }
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{address}{path}");
            using HttpResponseMessage response = client.Send(request);
            using var body = new StreamReader(response.Content.ReadAsStream());
            return new HttpReply(response.StatusCode, body.ReadToEnd());
        }
        catch (HttpRequestException error)
        {
            throw error.InnerException is ConnectFailedException or TlsRejectedException ? error.InnerException
                : ClientSocket.IsTimeout(error) ? NoResponseException.After(TimeoutMs, error)
                : new OtherProtocolException(error.Message, error);
        }
    }

    /// <summary>Returns only the user name, so that the password is never printed.</summary>
    public override string ToString() => User;

    private Stream ConnectHttp(HostAndPort address)
    {
        Socket socket = ClientSocket.Connect(address.Host, address.Port, TimeoutMs);
        return HttpTls is null
            ? new NetworkStream(socket, ownsSocket: true)
            : ClientSocket.Secure(socket, HttpTls, address.Host);
    }
}

internal sealed record HttpReply(HttpStatusCode Status, string Text)
{
    internal bool IsSuccess => Status == HttpStatusCode.OK;

    internal HttpRefusedException ToException(HostAndPort node) => new($"the node at {node} says: {Text.Trim()}"
        + (Status == HttpStatusCode.Unauthorized ? " (--user, --password)" : ""));
}

/// <summary>An HTTP port answered with an error status.</summary>
internal sealed class HttpRefusedException(string message) : IOException(message);

/// <summary>The options from which a <see cref="NodeAccess"/> is made.</summary>
internal sealed class AccessOptions
{
    private readonly Option<string> _password = new("--password")
    {
        Description = EnvironmentPassword.Help,
        HelpName = "TEXT",
    };

    private readonly Option<string> _user = new("--user") { Description = "The user to log in as.", HelpName = "NAME" };

    private readonly Option<string> _timeout = new("--timeout")
    {
        Description = "How long to wait for the node to respond; 0 means no limit. "
            + $"Default {ConnectionOptions.DefaultTimeoutMs / 1000}.",
        HelpName = "SECONDS",
    };

    private readonly List<(TlsOption Spec, Option Option)> _tls = [];

    /// <summary>Adds the connection options to a command.</summary>
    internal AccessOptions(Command command)
    {
        command.Add(_timeout);
        command.Add(_password);
        command.Add(_user);
        foreach (TlsOption spec in ClientTlsOptions.Options)
        {
            Option option = spec.Value is null
                ? new Option<bool>(spec.Name) { Arity = ArgumentArity.Zero }
                : new Option<string>(spec.Name) { HelpName = spec.Value };
            option.Description = spec.Description;
            command.Add(option);
            _tls.Add((spec, option));
        }
    }

    /// <summary>The <c>--node</c> option. <c>--at</c> is its older name in some commands.</summary>
    internal static Option<string> Node(string defaultAddress) => new("--node", "--at")
    {
        Description = $"Any node of the cluster, by its Redis port or its HTTP port. Default {defaultAddress}.",
        HelpName = "HOST:PORT",
        DefaultValueFactory = _ => defaultAddress,
    };

    /// <param name="parsed">The command line.</param>
    /// <param name="usesEnvironment">
    /// Whether environment variables supply defaults for options that are not on the command line.
    /// </param>
    internal NodeAccess Read(ParseResult parsed, bool usesEnvironment = true)
    {
        Func<string, string?> variable = usesEnvironment ? Environment.GetEnvironmentVariable : static _ => null;
        var tlsOptions = new ClientTlsOptions();
        foreach ((TlsOption spec, Option option) in _tls)
        {
            if (parsed.GetResult(option) is { Implicit: false })
                tlsOptions = spec.Apply(tlsOptions, option is Option<string> text ? parsed.GetValue(text) ?? "" : "");
        }
        return tlsOptions.WithEnvironment(variable).LoadAccess() with
        {
            Password = parsed.GetValue(_password) ?? EnvironmentPassword.Read(variable) ?? "",
            User = parsed.GetValue(_user) ?? "",
            TimeoutMs = parsed.GetValue(_timeout) is { } timeout
                ? ConnectionOptions.ParseTimeout(timeout)
                : ConnectionOptions.DefaultTimeoutMs,
        };
    }
}
