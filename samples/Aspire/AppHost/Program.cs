using Torc.Aspire.Hosting;

IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(args);

// In development, Torc runs from this checkout's executable. A published application runs it as a container.
IResourceBuilder<ITorcResource> store = builder.ExecutionContext.IsPublishMode
    ? builder.AddTorc("store").WithDataVolume()
    : builder.AddTorcExecutable("store", "../../../torc").WithDataDirectory(builder.Configuration["Data"] ?? "torc-data");
store.WithSetting("maxmemory", "1gb");

builder.AddProject<Projects.Counter>("counter")
    .WithHttpEndpoint(int.Parse(builder.Configuration["Port"] ?? "5080", System.Globalization.CultureInfo.InvariantCulture))
    .WithReference(store)
    .WaitFor(store);

builder.Build().Run();
