using System.Globalization;
using System.Net.Sockets;
using Torc.DelayProxy;

const string Usage = """
    Usage: Torc.DelayProxy LISTEN_PORT:TARGET_PORT[:SITE]...

    Forwards TCP connections on 127.0.0.1, and delays the data in both directions. Each line of standard input is
    the new one-way delay in microseconds. The reply to each line holds three totals: the reads forwarded, the
    microseconds for which they were held, and the microseconds of CPU time used. The proxy exits when its input ends.

    If the targets are peer ports with a SITE, links within a site have no delay, and these lines are also accepted:

        place PID SITE    the node with this process ID is in SITE
        cut SITE          hold all data between SITE and the other sites
        heal              end the cut
    """;

var routes = new List<(ushort Listen, ushort Target, string? Site)>();
foreach (string argument in args)
{
    if (argument.Split(':') is not [string first, string second, .. { Length: <= 1 } rest]
        || !ushort.TryParse(first, CultureInfo.InvariantCulture, out ushort listen)
        || !ushort.TryParse(second, CultureInfo.InvariantCulture, out ushort target))
        return Fail($"'{argument}' is not a route.\n{Usage}");
    routes.Add((listen, target, rest.FirstOrDefault()));
}
if (routes.Count == 0)
    return Fail(Usage);

var proxy = new Proxy();
foreach ((ushort listen, ushort target, string? site) in routes)
{
    try
    {
        proxy.AddRoute(listen, target, site);
    }
    catch (SocketException error)
    {
        return Fail($"Cannot listen on port {listen}: {error.Message}");
    }
}

// The main thread forwards, so that the caller can raise its priority through the process ID.
new Thread(() => Environment.Exit(Control(proxy))).Start();
proxy.Run();
return 0;

static int Control(Proxy proxy)
{
    while (Console.ReadLine() is { } line)
    {
        switch (line.Split(' '))
        {
            case ["place", string id, string site] when int.TryParse(id, CultureInfo.InvariantCulture, out int process):
                proxy.Sites.Place(process, site);
                break;
            case ["cut", string site]:
                proxy.Sites.CutOff(site);
                break;
            case ["heal"]:
                proxy.Sites.Heal();
                break;
            case [string delay] when uint.TryParse(delay, CultureInfo.InvariantCulture, out uint delayMicros):
                proxy.DelayMicros = delayMicros;
                break;
            default:
                return Fail($"'{line}' is neither a number of microseconds nor a command.\n{Usage}");
        }
        (long reads, long heldMicros) = proxy.Totals;
        Console.WriteLine($"{reads} {heldMicros} {(long)Environment.CpuUsage.TotalTime.TotalMicroseconds}");
    }
    return 0;
}

static int Fail(string message)
{
    Console.Error.WriteLine(message);
    return 1;
}
